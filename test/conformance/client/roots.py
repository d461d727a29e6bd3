"""root.json: TUF root metadata with the keys of operator, witness and log (docs/spec/transparency.md, "Roots")."""
import json

from errors import check
from fleet import seconds
from log import COSIGNATURE, COSIGNERS, NOTE, kind_of, read_vkey, verify_ed25519
from statements import digest


def canonical(value):
    """OLPC canonical JSON: members by name, escapes for quote and backslash only."""
    if isinstance(value, dict):
        return '{' + ','.join(canonical(name) + ':' + canonical(value[name]) for name in sorted(value)) + '}'
    if isinstance(value, list):
        return '[' + ','.join(map(canonical, value)) + ']'
    if isinstance(value, str):
        return '"' + value.replace('\\', '\\\\').replace('"', '\\"') + '"'
    return json.dumps(value)


class Root:
    def __init__(self, text):
        self.text = text.removesuffix('\n')
        value = json.loads(self.text)
        check(canonical(value) == self.text, 'not in canonical form')
        signed = value['signed']
        self.signed = canonical(signed).encode()
        self.signatures = [(one['keyid'], bytes.fromhex(one['sig'])) for one in value['signatures']]
        self.version, self.expires = signed['version'], seconds(signed['expires'])
        role = signed['roles']['root']
        self.threshold = role['threshold']
        self.keys = {one: bytes.fromhex(signed['keys'][one]['keyval']['public']) for one in role['keyids']}
        for key_id, key in self.keys.items():
            spelled = {'keytype': 'ed25519', 'keyval': {'public': key.hex()}, 'scheme': 'ed25519'}
            check(digest(canonical(spelled).encode()).hex() == key_id, 'the id of a key is not that of the key')
        own = signed['holdfast']
        sides = own['sides']
        check(sorted(sides['operator'] + sides['witness']) == sorted(self.keys), 'the sides are not the role')
        check(self.threshold > max(map(len, sides.values())), 'one side alone reaches the threshold')
        self.namespace = own['namespace']
        self.spread = ('region',) if signed.get('holdfast_spread') == 'regions' else ('region', 'operator')
        self.release = own['release']['threshold'], [read_vkey(one, NOTE) for one in own['release']['keys']]
        self.log = read_vkey(own['log'], NOTE)
        self.witness, self.operator = (read_vkey(own[side], COSIGNATURE) for side in ('witness', 'operator'))
        self.cosigner_threshold = signed.get('holdfast_cosigner_threshold', 0)
        self.cosigners = [read_vkey(one, *COSIGNERS) for one in own['thirdParties'] if kind_of(one) in COSIGNERS]

    def require_signed(self, by):
        signers = set()
        for key_id, signature in self.signatures:
            if key_id in by.keys:
                verify_ed25519(by.keys[key_id], self.signed, signature)
                signers.add(key_id)
        check(len(signers) >= by.threshold, 'too few keys signed a root', 'not-signed')


def follow(pinned, seen, chain):
    """The latest root that the chain leads to."""
    current = Root(pinned)
    current.require_signed(current)
    if seen and Root(seen).version > current.version:
        current = Root(seen)
    for root in map(Root, chain):
        if root.version < current.version:
            continue
        if root.version == current.version:
            check(root.signed == current.signed, 'another chain of roots', 'not-signed')
            continue
        check(root.version == current.version + 1, 'the chain has a gap', 'not-signed')
        root.require_signed(current)
        root.require_signed(root)
        check(root.namespace == current.namespace, 'another namespace', 'not-signed')
        current = root
    return current
