#!/bin/zsh
_lab() {
  local -a found
  found=(${(f)"$(lab completion words -- "${(@)words[2,CURRENT]}" 2> /dev/null)"})
  if (( $#found )); then compadd -a found; else _files; fi
}
compdef _lab lab
