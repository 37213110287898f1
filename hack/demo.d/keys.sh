# shellcheck shell=bash disable=SC2154  # state, and the functions of the story, are those of hack/demo
# A chapter of hack/demo: tenants' keys, used in France only.

source "$ROOT/hack/demo.d/key_service.sh"

start_keys
check 'rempart-keys serves, in front of an HSM' soon is_serving
kubectl apply -f "$ROOT/crds/samples/key-payments.yaml" >/dev/null
check 'a key is declared, and made in the HSM' kubectl wait -n acme tenantkey/payments --for=condition=Ready --timeout=60s
read -r pod node < <(places web | grep fr-par-2-a)
tell "$pod runs on $node; it logs in with a token of its own, and encrypts:"
check 'a pod in Paris logs in' soon is_ready_to_log_in "$pod"
check 'and encrypts with its tenant'"'"'s key' encrypts "$session"
ciphertext=$(jq -r .data.ciphertext <<<"$answer")
tell "$(cut -c1-60 <<<"$ciphertext")…"
check 'and reads it again' prints Ym9uam91cg== vault "$session" transit/decrypt/payments "{\"ciphertext\":\"$ciphertext\"}"
tell "$node turns out to be elsewhere:"
start=$EPOCHREALTIME
kubectl label node "$node" topology.kubernetes.io/zone=de-fra-1 --overwrite >/dev/null
check 'the same request is denied' soon is_refused "$session"
tell "(seen $(seconds_since "$start") s after the label) $(jq -r '.errors[0]' <<<"$answer")"
kubectl label node "$node" topology.kubernetes.io/zone=fr-par-2 --overwrite >/dev/null
kill "$keys_pid"
wait "$keys_pid" 2>/dev/null || true # the last checkpoint is written by then
keys_pid=
tell 'kubectl rempart ledger verify'
check 'the ledger is proven untouched, with the public key alone' \
  kubectl rempart ledger verify "$keys/state/ledger" --key "$keys/state/ledger.pub.pem"
kubectl rempart ledger verify "$keys/state/ledger" --key "$keys/state/ledger.pub.pem" 2>&1 | sed 's/^/   /'
tell 'it has both, the use and the refusal:'
cat "$keys"/state/ledger/* | jq -rR 'fromjson? | select(.event == "use" or .event == "refusal") |
  "   \(.time) \(.event) \(.operation) \(.key) by \(.pod) on \(.node) \(.reason // "")"' | tail -n 3
cp -r "$keys/state/ledger" "$keys/changed"
sed -i "0,/\"$node\"/s//\"fr-par-3-a\"/" "$keys"/changed/*
proves_it() { kubectl rempart ledger verify "$keys/changed" --key "$keys/state/ledger.pub.pem"; }
check 'a record that somebody changed is found' refused '' proves_it
tell "$(head -n 1 <<<"$refusal")"
