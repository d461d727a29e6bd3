/**
 * The completion script of each shell. It passes the typed words to `holdfast completion candidates`, never
 * evaluates them, and offers files if there is no candidate.
 */

const bash = `_holdfast() {
  local word words=()
  # bash splits --option=value into three words.
  for word in "\${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    [ "$word" = = ] || words+=("$word")
  done
  COMPREPLY=()
  while read -r word _; do
    COMPREPLY+=("$word")
  done < <(holdfast completion candidates -- "\${words[@]}" "$2" 2>/dev/null)
}
complete -o default -o bashdefault -F _holdfast holdfast`;

const zsh = `#compdef holdfast
_holdfast() {
  local -a found
  found=(\${(f)"$(holdfast completion candidates -- "\${(@Q)words[2,CURRENT-1]}" "$PREFIX" 2>/dev/null)"})
  if (( $#found )); then
    found=("\${(@)found/$'\\t'/:}")
    _describe holdfast found
  else
    compset -P 1 '--*='
    _files
  fi
}
# As a file in $fpath, this script is itself the first call.
if [[ $funcstack[1] = _holdfast ]]; then _holdfast; else compdef _holdfast holdfast; fi`;

const fish = `function __holdfast_has_candidates
    set -l words (commandline -opc)
    set -l typed (commandline -ct)
    set -e words[1]
    set -g __holdfast_candidates (holdfast completion candidates -- $words "$typed" 2>/dev/null)
    set -q __holdfast_candidates[1]
end
complete -c holdfast -e
complete -c holdfast -n __holdfast_has_candidates -f -a '$__holdfast_candidates'`;

export const SCRIPTS: Readonly<Record<string, string>> = { bash, zsh, fish };
