#compdef notifier
# zsh completion for notifier. Save it as _notifier in a directory on $fpath, or
# source it after compinit.
_notifier() {
	local context state state_descr line
	typeset -A opt_args
	_arguments -C '1:command:->command' '*::argument:->argument'
	case $state in
	command)
		local -a commands=(
			'play:plays the tunes in Ann'\''s folder'
		)
		_describe command commands ;;
	argument)
		case $words[1] in
		play) _arguments \
			'*-fade-out=[.5s and the like\: a time]:time: ' \
			'*-from=[a FILE that names them]:FILE:_files' \
			'*-loud[wake \[nearly\] everybody'\''s neighbours]' \
			'*-speed=[how fast\: slow or fast (default slow)]:fast:(slow fast)' \
			'1:DIR:_files' ;;
		esac ;;
	esac
}
if [[ $funcstack[1] == _notifier ]]; then _notifier "$@"; else compdef _notifier notifier; fi
