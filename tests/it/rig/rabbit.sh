#!/bin/sh
# Runs an isolated RabbitMQ node in DIRECTORY that listens on 127.0.0.1:PORT.
#
#   rabbit.sh DIRECTORY PORT VHOSTS [LINE OF rabbitmq.conf | -ERLANG ARGUMENT | plugin:NAME | no-plugins]...
#
# - The node has the user guest, the plugin for consistent-hash exchanges, and the virtual hosts `/` and `t0`, `t1`, …
#   (VHOSTS of them, for tests that share the node).
# - It does not listen for other Erlang nodes and does not use epmd, because that daemon would outlive it. Therefore
#   rabbitmqctl cannot reach it.
# - For a node of a cluster (tests/it/rig/cluster.rs), these variables are set: RIG_NODE, its name; RIG_EPMD, the port
#   of the test's epmd; RIG_DIST, its port for other nodes.
# - RECADERO_TEST_RABBITMQ selects a RabbitMQ other than the installed one: the prefix into which conda-forge's package
#   was installed.
# - A node that starts again in the same DIRECTORY has its old data.
# - The node is ready when it prints "Server startup complete".
set -eu
directory=$1
port=$2
vhosts=$3
shift 3

# The wrapper script on the PATH requires a certain user and directories. The script that it calls does not.
if [ -n "${RECADERO_TEST_RABBITMQ:-}" ]; then
    server=$RECADERO_TEST_RABBITMQ/lib/rabbitmq/sbin/rabbitmq-server
    PATH=$RECADERO_TEST_RABBITMQ/lib/erlang/bin:$PATH
else
    server=/usr/lib/rabbitmq/bin/rabbitmq-server
    [ -x "$server" ] || server=$(command -v rabbitmq-server)
fi

cd "$directory"
cat >rabbitmq.conf <<END
listeners.tcp.1 = 127.0.0.1:$port
num_acceptors.tcp = 2
vm_memory_high_watermark.absolute = 1GB
disk_free_limit.absolute = 50MB
log.console = true
log.console.level = info
log.file = false
load_definitions = $directory/definitions.json
END
arguments='+S 1:1'
plugins=rabbitmq_consistent_hash_exchange
for line in "$@"; do
    case "$line" in
        -*) arguments="$arguments $line" ;;
        no-plugins) plugins= ;;
        plugin:*) plugins="$plugins,${line#plugin:}" ;;
        *) echo "$line" >>rabbitmq.conf ;;
    esac
done

{
    hosts='{"name":"/"}'
    permissions='{"user":"guest","vhost":"/","configure":".*","write":".*","read":".*"}'
    i=0
    while [ "$i" -lt "$vhosts" ]; do
        hosts="$hosts,{\"name\":\"t$i\"}"
        permissions="$permissions,{\"user\":\"guest\",\"vhost\":\"t$i\",\"configure\":\".*\",\"write\":\".*\",\"read\":\".*\"}"
        i=$((i + 1))
    done
    echo "{\"users\":[{\"name\":\"guest\",\"password\":\"guest\",\"tags\":\"administrator\"}],"
    echo "\"vhosts\":[$hosts],\"permissions\":[$permissions]}"
} >definitions.json
echo "[$plugins]." >plugins
: >env.conf

# A node reads every plugin that it can find, several times. So it finds only the one, unless the test wants others.
plugins_directory=
for plugin in "$(dirname "$(realpath "$server")")/../plugins/$plugins"-*; do
    [ -e "$plugin" ] || continue
    plugins_directory=$directory/one-plugin
    mkdir -p "$plugins_directory"
    # The node looks for the schema of its own configuration there, too.
    ln -sf "$plugin" "${plugin%/*}"/rabbit-[0-9]* "$plugins_directory/"
done

node=${RIG_NODE:-rig}@localhost
if [ -n "${RIG_EPMD:-}" ]; then
    arguments="$arguments -start_epmd false -setcookie rig -kernel inet_dist_use_interface {127,0,0,1}"
else
    # -dist_listen and -start_epmd: no Erlang port and no daemon. -erl_epmd_port: a fixed port, so the node does not ask
    # an epmd for its own at startup.
    arguments="$arguments -dist_listen false -start_epmd false -erl_epmd_port 1"
fi

# By default, the one scheduler of every node is bound to the first core. The bind type `u` lets nodes use all of them.
exec env -i PATH="$PATH" HOME="$directory" LANG=C.UTF-8 \
    ERL_EPMD_PORT="${RIG_EPMD:-1}" \
    ERL_FLAGS="-start_epmd false" \
    RABBITMQ_DIST_PORT="${RIG_DIST:-1}" \
    RABBITMQ_NODENAME="$node" \
    RABBITMQ_CONF_ENV_FILE="$directory/env.conf" \
    RABBITMQ_CONFIG_FILE="$directory/rabbitmq.conf" \
    RABBITMQ_ADVANCED_CONFIG_FILE="$directory/advanced.config" \
    RABBITMQ_GENERATED_CONFIG_DIR="$directory/generated" \
    RABBITMQ_ENABLED_PLUGINS_FILE="$directory/plugins" \
    RABBITMQ_PLUGINS_DIR="$plugins_directory" \
    RABBITMQ_MNESIA_BASE="$directory/data" \
    RABBITMQ_LOG_BASE="$directory/logs" \
    RABBITMQ_PID_FILE="$directory/pid" \
    RABBITMQ_ALLOW_INPUT=1 \
    RABBITMQ_SCHEDULER_BIND_TYPE=u \
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="-sname $node $arguments" \
    "$server" -noinput
