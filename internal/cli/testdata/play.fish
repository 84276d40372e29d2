# fish completion for notifier. Source it, or save it as
# ~/.config/fish/completions/notifier.fish
function __notifier_runs
    set -l words (commandline -opc)
    test "$words[2]" = $argv[1]
end
complete -c notifier -f
complete -c notifier -n 'test (count (commandline -opc)) -eq 1' -a play -d 'plays the tunes in Ann\'s folder'
complete -c notifier -n '__notifier_runs play' -o fade-out -x -d '.5s and the like: a time'
complete -c notifier -n '__notifier_runs play' -o from -r -F -d 'a FILE that names them'
complete -c notifier -n '__notifier_runs play' -o loud -d 'wake [nearly] everybody\'s neighbours'
complete -c notifier -n '__notifier_runs play' -o speed -x -a 'slow fast' -d 'how fast: slow or fast (default slow)'
complete -c notifier -n '__notifier_runs play' -F
