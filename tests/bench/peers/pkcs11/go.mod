module rempart.dev/bench/keys-twin

go 1.27.5

require github.com/miekg/pkcs11 v1.1.2
