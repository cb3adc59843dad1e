package figure

import "strings"

// style is the style sheet of a picture. It has literal colours, once for a light page and once for a dark
// one, because librsvg does not support CSS variables and would draw everything in black.
var style = "<style>\n" + shapes + light.Replace(colours) + "@media(prefers-color-scheme:dark){\n" + dark.Replace(colours) + "}\n</style>\n"

const shapes = `svg{font:13px system-ui,"Segoe UI",Roboto,Helvetica,Arial,sans-serif}
text{text-anchor:middle}path,.box{stroke-width:1.5}.name{font-weight:700;font-size:14px}.soft{font-size:12px}.left{text-anchor:start}
.lane{stroke-width:2;opacity:.75}.leader{stroke-width:8}.candidate,.precandidate{stroke-width:5;stroke-dasharray:5 3}
.down,.starting{stroke-dasharray:2 5}.lost{stroke-width:2.5}.says{paint-order:stroke;stroke-width:6px;stroke-linejoin:round}
.in{font-weight:600}.box.over{fill-opacity:.8}.box.decision{stroke-width:2}
.small{font-size:10.5px;font-weight:400}.gone .box{stroke-dasharray:2 3}.again{text-decoration:line-through}
`

// The classes t1 to t6 are the colours of the terms, which repeat after six terms.
const colours = `.t0{color:$ink}.t1{color:$1}.t2{color:$2}.t3{color:$3}.t4{color:$4}.t5{color:$5}.t6{color:$6}
text{fill:$ink}path{fill:none;stroke:currentColor}.sheet{fill:$paper;stroke:$line}.soft{fill:$soft}
.down,.starting{stroke:$soft}.rule{stroke:$line}.lost{stroke:$bad}.tip,.sent{fill:currentColor;stroke:none}.says{stroke:$paper}
.box{fill:$paper;stroke:currentColor}.in{fill:currentColor}.box.decision{fill:$lit}.decision .says{stroke:$lit}
.sure .box{fill:currentColor}.sure text{fill:$paper}
`

var (
	light = strings.NewReplacer("$paper", "#fff", "$ink", "#1c1b22", "$soft", "#625f6b", "$line", "#e3e0d6", "$bad", "#b3261e", "$lit", "#ffe58a",
		"$1", "#2563c9", "$2", "#b45309", "$3", "#0f766e", "$4", "#a8328f", "$5", "#66660f", "$6", "#5b46c9")
	dark = strings.NewReplacer("$paper", "#1d1d24", "$ink", "#edecf2", "$soft", "#a9a6b4", "$line", "#34333e", "$bad", "#ff9187", "$lit", "#6b560a",
		"$1", "#82b1ff", "$2", "#ffb264", "$3", "#5ed3c4", "$4", "#f09adb", "$5", "#cfcd63", "$6", "#b5a8ff")
)
