# Prints what a server says of itself (the four-letter word srvr): mode.sh ADDRESS PORT
# It runs several times a second, so it uses only builtins: starting Python took most of a simulation's time.
exec 3<>"/dev/tcp/$1/$2" || exit
printf srvr >&3
while read -r -t 1 line <&3; do echo "$line"; done
