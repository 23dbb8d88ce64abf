#!/usr/bin/env bash
# A stand-in for an identity provider, for development only. It keeps its files in ./tickets-issuer.
#
#   dev_issuer.sh init                  creates an RSA key, and the JWKS file for the gateway
#   dev_issuer.sh token USER ROLE...    prints a JWT that is valid for one hour
set -euo pipefail

directory=tickets-issuer

base64url() { basenc --base64url --wrap 0 | tr -d =; }

create_key() {
  mkdir -p "$directory"
  openssl genrsa -out "$directory/key.pem" 2048
  local modulus
  modulus=$(openssl rsa -in "$directory/key.pem" -noout -modulus | cut -d= -f2 | basenc --base16 -d | base64url)
  echo '{"keys": [{"kty": "RSA", "alg": "RS256", "kid": "dev", "e": "AQAB", "n": "'"$modulus"'"}]}' \
    >"$directory/jwks.json"
}

print_token() {
  local header claims signature
  header=$(printf '{"alg": "RS256", "kid": "dev"}' | base64url)
  claims=$(jq -cjn '{iss: "https://id.tickets.example/", aud: "tickets", exp: (now + 3600 | floor),
                     sub: $ARGS.positional[0], roles: $ARGS.positional[1:]}' --args "$@" | base64url)
  signature=$(printf %s "$header.$claims" | openssl dgst -sha256 -sign "$directory/key.pem" | base64url)
  echo "$header.$claims.$signature"
}

if [[ $# -eq 1 && $1 == init ]]; then
  create_key
elif [[ $# -ge 2 && $1 == token ]]; then
  print_token "${@:2}"
else
  echo "usage: $0 init | token USER ROLE..." >&2
  exit 2
fi
