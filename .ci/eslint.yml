# ESLint's settings for the stage "types" of .ci/run, which also chooses the files.
extends: eslint:recommended
parserOptions:
  ecmaVersion: 2022 # Debian's ESLint is older than this, but its parser, node-espree, is not
rules:
  # The scripts of a page share their global names, but ESLint sees one file at a time. tsc finds undefined names.
  no-undef: "off"
  no-unused-vars: [error, { vars: local }]

  eqeqeq: error
  no-var: error
  prefer-const: error
