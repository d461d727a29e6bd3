"""Receives the nodes' notices (docs/integrate/support.md).

python3 notice_receiver.py FLEET-ENTRY LOG PORT ISSUER SUBJECT...
"""
import base64, hashlib, json, os, re, sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.utils import encode_dss_signature
from cryptography.hazmat.primitives.hashes import SHA256

entry_file, log_file, port, issuer, *subjects = sys.argv[1:]
entry = json.load(open(entry_file))
keys = {node["id"]: base64.urlsafe_b64decode(node["identityKey"]) for fleet in entry["fleets"] for node in fleet["nodes"]}
fleets = {node["id"]: fleet["id"] for fleet in entry["fleets"] for node in fleet["nodes"]}


def account_id(subject):
    name, texts = b"holdfast/v1/account", [text.encode() for text in (entry["namespace"], issuer, subject)]
    fields = b"".join(len(text).to_bytes(2, "big") + text for text in texts)
    return hashlib.sha256(bytes([len(name)]) + name + fields).hexdigest()


people = {account_id(subject): subject for subject in subjects}
log = open(log_file, "a+")
log.seek(0)
known = {json.loads(line)["id"] for line in log}

MESSAGES = {
    "announced": "Somebody wants to reset or delete your account, or change how your backup is opened. If it was not you, open the app and cancel it.",
    "freeing": "We were asked to free or erase your Holdfast account. If it was not you, call us.",
    "locked": "All guesses at your Holdfast passcode are used up. Use your recovery code or a passkey.",
}


def verify(key, signed, signature):
    r, s = (int.from_bytes(half, "big") for half in (signature[:32], signature[32:]))
    public = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), key)
    public.verify(encode_dss_signature(r, s), signed, ec.ECDSA(SHA256()))


def present_key(node, chain):
    key, name = keys[node], b"holdfast/v1/node/successor"
    head = bytes([len(name)]) + name + bytes.fromhex("0001" + fleets[node] + node)
    for incarnation, at in enumerate(range(0, len(chain), 97), 1):
        successor, signature = chain[at : at + 33], chain[at + 33 : at + 97]
        verify(key, head + incarnation.to_bytes(4, "big") + successor, signature)
        key = successor
    return key


def signer(headers, body):
    """Returns the node that signed the body. Raises an exception if none did."""
    pattern = r'holdfast=(\("content-digest"\);created=\d+;keyid="([0-9a-f]{64})";alg="ecdsa-p256-sha256")'
    parameters, node = re.fullmatch(pattern, headers["signature-input"]).groups()
    digest = base64.b64encode(hashlib.sha256(body).digest()).decode()
    signed = f'"content-digest": sha-256=:{digest}:\n"@signature-params": {parameters}'
    signature = base64.b64decode(re.fullmatch("holdfast=:(.+):", headers["signature"])[1])
    chain = base64.urlsafe_b64decode(headers.get("holdfast-chain", "") + "==")
    verify(present_key(node, chain), signed.encode(), signature)
    return node


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["content-length"]))
        try:
            node = signer(self.headers, body)
        except Exception:
            return self.send_error(401)
        for notice in json.loads(body)["notices"]:
            person = people.get(notice["account"])
            log.write(json.dumps({"node": node, "person": person, **notice}) + "\n")
            if notice["id"] not in known and notice["event"] in MESSAGES:
                print(f"to {person}: {MESSAGES[notice['event']]}", flush=True)  # Send the push message here.
            known.add(notice["id"])
        log.flush()
        os.fsync(log.fileno())
        self.send_response(204)
        self.end_headers()


HTTPServer(("127.0.0.1", int(port)), Receiver).serve_forever()
