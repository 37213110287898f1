# shellcheck shell=bash disable=SC2154  # state is the caller's
# Real registries (distribution) on loopback, without TLS or login, and the airlock's two programs, for the demo.
# The caller ends ${reception_pids[@]}.

start_distribution() { # NAME: its host is then `host_of NAME`
  cat >"$state/$1.yaml" <<Y
version: 0.1
log: {level: info, accesslog: {disabled: true}}
storage: {filesystem: {rootdirectory: "$state/$1.data"}}
http: {addr: "127.0.0.1:0", secret: loopback}
Y
  : >"$state/$1.log"
  OTEL_TRACES_EXPORTER=none "$(tools_dir)/bin/registry" serve "$state/$1.yaml" >"$state/$1.log" 2>&1 &
  reception_pids+=($!)
  wait_until 30 is_listening "$1"
}
host_of() { sed -nE '/listening on/ {s/.*listening on ([0-9.:]+).*/\1/p; q}' "$state/$1.log"; }
is_listening() { [[ $(host_of "$1") ]]; }

start_airlock() { # receive|evaluate [FLAG...]
  rempart-airlock "$@" --metrics-addr 0 --health-addr 0 >"$state/$1.log" 2>&1 &
  reception_pids+=($!)
}
