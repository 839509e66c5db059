#!/usr/bin/fish
function __lab
  set -l found (lab completion words -- (commandline -opc)[2..] (commandline -ct) 2> /dev/null)
  if set -q found[1]; printf '%s\n' $found; else; __fish_complete_path (commandline -ct); end
end
complete -c lab -f -a '(__lab)'
