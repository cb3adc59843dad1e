// Package grade marks a class. There are three types here:
//
//   - [Submission] is the folder or archive of one student. [Find] returns those of a class.
//   - [Mark] is the result of one student. [Class] has all marks. [Run] returns it.
//
// The same submissions give the same marks, unless their code depends on chance.
// docs/teaching.md says how to mark a class with raftlab grade.
package grade
