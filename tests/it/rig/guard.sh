#!/bin/sh
# Runs a server for a test, and kills it when the test process ends for any reason, including SIGKILL.
#
#   guard.sh DIRECTORY PROGRAM [ARGUMENT...]
#
# - Standard input is a pipe whose other end the test holds. When it closes, the server is killed and DIRECTORY is
#   deleted.
# - Standard output gets the server's process id, standard error the server's output.
# - The exit status is the server's.
#
# The caller starts the guard in its own process group. Ctrl-C and the signals of a test runner do not reach it there,
# so only the pipe ends it.
set -u
directory=$1
shift

# A server that exceeds its file size limit gets an error, as from a full disk, instead of a signal.
trap '' XFSZ

exec 3<&0
"$@" </dev/null >&2 3<&- &
server=$!
# If a process of the group is stopped when the test ends, the kernel sends SIGHUP to the group. The guard must survive
# it.
trap '' HUP
echo "$server"
# Messages of the shell, such as "Killed", are not part of the server's output.
exec >/dev/null 2>&1

{
    read -r _ <&3
    trap '' TERM
    kill -9 "$server"
    while kill -0 "$server"; do sleep 0.005; done
    rm -rf "$directory"
} &
reader=$!
exec 3<&-

wait "$server"
status=$?
kill "$reader"
wait "$reader"
exit "$status"
