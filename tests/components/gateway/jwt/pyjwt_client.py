"""Tests a gateway's JWT validation with tokens from PyJWT, an independent implementation.

Usage: pyjwt_client.py GATEWAY_ADDRESS JWKS_SOCKET_FD. tests/components/gateway/end_user_test.cpp runs this script, which plays
both the identity provider and the end users. The tests share one gateway, and run in the order of their names.
"""
import base64
import hashlib
import hmac
import http.client
import http.server
import json
import socket
import sys
import threading
import time
import unittest

import jwt
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed448, ed25519, rsa

GATEWAY, JWKS_FD = sys.argv[1], int(sys.argv[2])
KEYS = {"rsa": rsa.generate_private_key(65537, 2048), "short": rsa.generate_private_key(65537, 1024),
        "p256": ec.generate_private_key(ec.SECP256R1()), "p384": ec.generate_private_key(ec.SECP384R1()),
        "p521": ec.generate_private_key(ec.SECP521R1()), "ed25519": ed25519.Ed25519PrivateKey.generate(),
        "ed448": ed448.Ed448PrivateKey.generate()}


def encode(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def public_jwk(kid):
    key = KEYS[kid].public_key()
    if isinstance(key, rsa.RSAPublicKey):
        return dict(json.loads(jwt.algorithms.RSAAlgorithm.to_jwk(key)), kid=kid)
    if not isinstance(key, ec.EllipticCurvePublicKey):
        return dict(json.loads(jwt.algorithms.OKPAlgorithm.to_jwk(key)), kid=kid)
    # PyJWT 2.6 drops the leading zeros of a coordinate, which RFC 7518 forbids.
    size, point = (key.key_size + 7) // 8, key.public_numbers()
    return {"kid": kid, "kty": "EC", "crv": f"P-{key.key_size}", "x": encode(point.x.to_bytes(size, "big")),
            "y": encode(point.y.to_bytes(size, "big"))}


class Provider(http.server.BaseHTTPRequestHandler):
    published = None  # the ids of the published keys, or None during an outage
    others = {}  # the same for the other issuers, by path
    fetches = 0

    def do_GET(self):
        Provider.fetches += self.path == "/keys"
        kids = Provider.published if self.path == "/keys" else Provider.others.get(self.path)
        body = json.dumps({"keys": [public_jwk(kid) for kid in kids or []]}).encode()
        self.send_response(500 if kids is None else 200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def mint(kid="rsa", algorithm="RS256", key=None, **overrides):
    claims = {"iss": "idp", "aud": "api", "sub": "auth0|ann", "exp": time.time() + 600, "org": {"id": "acme"},
              **overrides}
    return jwt.encode({name: value for name, value in claims.items() if value is not None},
                      None if algorithm == "none" else key or KEYS[kid], algorithm, {"kid": kid} if kid else None)


def send(path, token=None, headers=None, body=None):
    connection = http.client.HTTPConnection(GATEWAY, timeout=30)
    headers = {"Content-Type": "application/json", **({"Authorization": "Bearer " + token} if token else {}),
               **(headers or {})}
    connection.request("POST" if body else "GET", path, body, headers)
    response = connection.getresponse()
    text = response.read().decode()
    connection.close()
    return response.status, text


def inspect(token, headers=None):
    """Calls bank.Account through two relays."""
    return send("/relay.First/inspect", token, headers, '{"claim": "org.id", "key": "tenant"}')


class JwtTest(unittest.TestCase):
    def test_1_the_gateway_is_unavailable_until_it_has_keys(self):
        self.assertEqual(send("/ready")[0], 503)
        self.assertEqual(inspect(mint())[0], 503)
        Provider.published = list(KEYS)
        self.assertEqual(inspect(mint())[0], 200)
        self.assertEqual(send("/ready")[0], 200)

    def test_2_the_third_hop_sees_the_user_for_every_algorithm(self):
        cases = [("rsa", family + bits) for family in ("RS", "PS") for bits in ("256", "384", "512")]
        cases += [("ed25519", "EdDSA"), ("ed448", "EdDSA")]
        tokens = [mint(*case) for case in cases + [("p256", "ES256"), ("p384", "ES384"), ("p521", "ES512")]]
        for token in tokens + [mint(None, key=KEYS["rsa"])]:
            status, text = inspect(token)
            self.assertEqual(status, 200, text)
            seen = json.loads(text)
            self.assertEqual([seen[name] for name in ("subject", "claim", "metadata", "origin")],
                             ["auth0|ann", "acme", "acme", "user:auth0|ann"])

    def test_3_bad_tokens_are_rejected(self):
        header, payload, signature = mint().split(".")
        # The algorithm confusion attack uses the public key as an HMAC secret.
        secret = KEYS["rsa"].public_key().public_bytes(serialization.Encoding.PEM,
                                                       serialization.PublicFormat.SubjectPublicKeyInfo)
        confused = encode(b'{"alg": "HS256", "kid": "rsa"}') + "." + payload
        other_key = ec.generate_private_key(ec.SECP256R1())
        tokens = {
            "missing": None, "garbage": "abc", "expired": mint(exp=time.time() - 60), "endless": mint(exp=None),
            "early": mint(nbf=time.time() + 600), "unsigned": mint(algorithm="none"), "audience": mint(aud="other"),
            "no audience": mint(aud=None), "issuer": mint(iss="other"), "no subject": mint(sub=None),
            "wrong key": mint("p256", "ES256", other_key), "unknown key": mint("new", "ES256", other_key),
            "wrong key type": mint("rsa", "ES256", KEYS["p256"]), "wrong curve": mint("p256", "ES384"),
            "short key": mint("short"), "no signature": f"{header}.{payload}.",
            "changed claims": f"{header}.{mint(sub='root').split('.')[1]}.{signature}",
            "zero signature": mint("p256", "ES256").rsplit(".", 1)[0] + "." + encode(bytes(64)),
            "wrong EdDSA key": mint("ed25519", "EdDSA", ed25519.Ed25519PrivateKey.generate()),
            "HMAC": confused + "." + encode(hmac.digest(secret, confused.encode(), hashlib.sha256))}
        for name, token in tokens.items():
            with self.subTest(name):
                self.assertEqual(send("/bank.Trap/inspect", token, {"Troupe-Meta-User": "ann"})[0], 401)

    def test_4_headers_cannot_forge_the_user_or_the_tenant(self):
        for token in mint(), mint(org=None):
            self.assertEqual(send("/bank.Trap/inspect", token, {"Troupe-Meta-Tenant": "other"})[0], 400)
        text = inspect(mint(), {"Troupe-Meta-User": "root", "X-Forwarded-User": "root"})[1]
        self.assertEqual(json.loads(text)["subject"], "auth0|ann")

    def test_5_rules_match_claims_at_the_third_hop(self):
        self.assertEqual(send("/relay.First/audit", mint(roles=["vip", "auditor"]))[0], 200)
        self.assertEqual(send("/relay.First/audit", mint(roles=["vip"]))[0], 403)

    def test_6_a_cookie_works_only_from_the_same_origin(self):
        cookie = {"Cookie": f"theme=dark; xjwt=1; jwt={mint()}"}
        self.assertEqual(inspect(None, {**cookie, "Origin": "http://" + GATEWAY})[0], 200)
        self.assertEqual(send("/bank.Trap/inspect", None, {**cookie, "Origin": "https://evil.example"})[0], 403)

    def test_7_keys_rotate_under_load_and_forged_key_ids_do_not_flood_the_provider(self):
        current, statuses, done = [mint()], [], threading.Event()
        forged = mint("forged", "ES256", KEYS["p256"])

        def repeat(action):
            while not done.is_set():
                action()

        actions = [lambda: statuses.append(inspect(current[0])[0])] * 4 + [lambda: inspect(forged)] * 2
        threads = [threading.Thread(target=repeat, args=[action]) for action in actions]
        start, first_fetch, kid = time.monotonic(), Provider.fetches, "rsa"
        for thread in threads:
            thread.start()
        for generation in range(3):
            previous, kid = kid, f"generation-{generation}"
            KEYS[kid] = ec.generate_private_key(ec.SECP256R1())
            Provider.published = [previous, kid]
            current[0] = mint(kid, "ES256")
            statuses.append(inspect(current[0])[0])
            time.sleep(0.1)
        done.set()
        for thread in threads:
            thread.join()
        self.assertEqual(set(statuses), {200})
        self.assertLessEqual(Provider.fetches - first_fetch, time.monotonic() - start + 2)
        self.assertEqual(send("/bank.Trap/inspect", mint())[0], 401, "a withdrawn key is rejected")

    def test_8_the_last_keys_outlast_an_outage_of_the_provider(self):
        kid, Provider.published = Provider.published[-1], None
        self.assertEqual(inspect(mint("unknown", "ES256", KEYS["p256"]))[0], 503)
        self.assertEqual(inspect(mint(kid, "ES256"))[0], 200)

    def test_9_issuers_share_neither_keys_nor_audiences_nor_users_nor_outages(self):
        def partner(**overrides):
            return mint(**{"kid": "ed25519", "algorithm": "EdDSA", "iss": "https://partner/", "aud": "b", **overrides})

        Provider.others["/partner"] = ["ed25519"]
        self.assertEqual(inspect(mint(iss="down"))[0], 503)
        seen = json.loads(inspect(partner())[1])
        self.assertEqual([seen.get(name, "") for name in ("subject", "claim", "metadata")],
                         ["partner(auth0|ann)", "acme", ""])
        self.assertEqual(send("/relay.First/audit", partner(roles=["auditor"]))[0], 403, "the claim is not listed")
        Provider.published = ["rsa"]
        self.assertEqual(inspect(mint())[0], 200)
        for token in (partner(kid="rsa", algorithm="RS256"), partner(iss="idp", aud="api"), partner(aud="api"),
                      partner(sub=""), mint(aud="b"), mint(sub="partner(auth0|ann)")):
            self.assertEqual(send("/bank.Trap/inspect", token)[0], 401)


server = http.server.HTTPServer(None, Provider, bind_and_activate=False)
server.socket = socket.socket(fileno=JWKS_FD)
threading.Thread(target=server.serve_forever, daemon=True).start()
unittest.main(argv=sys.argv[:1])
