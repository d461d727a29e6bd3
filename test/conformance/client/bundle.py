"""Whether a fleet bundle from a stranger is to be believed: the rules of docs/spec/transparency.md, in their order.

    bundle.py ROOT.JSON < BUNDLE    prints the result of each check, and exits with 0 if new keys may go to this fleet
"""
import json
import sys
import time
from pathlib import Path

from errors import Refused, check
from fleet import one_spelling, read_entry, seconds
from log import cosigned_at, from_base64, read_note, read_proof, root_of, signed_by
from roots import follow
from statements import digest, verify, write

RECOVER = {
    'bundle-form', 'roots', 'entry-form', 'namespace', 'release', 'nodes', 'inclusion', 'witness', 'operator',
    'third-parties', 'fleet', 'simulated',
}  # fmt: skip
DAY = 86400


class Bundle:
    """@param purpose 'register', or the id of the fleet to recover from, hex @param seen as `seen_after` gave it"""

    def __init__(self, text, root, now, purpose='register', min_cosigners=1, allow_simulated=False, seen=None):
        self.text, self.pinned, self.now, self.purpose = text.removesuffix('\n'), root, now, purpose
        self.wanted, self.allow_simulated, self.seen = min_cosigners, allow_simulated, seen
        self.results = {}
        for name in CHECKS:
            self.results[name] = self.run(name)
        good = ('passed', 'warning')
        self.trusted = all(result in good or (result == 'skipped' and not self.needs(name)) for name, result in self.results.items())

    def needs(self, name):
        return self.purpose == 'register' or name in RECOVER

    def run(self, name):
        needed, body = CHECKS[name]
        if any(self.results[one] not in ('passed', 'warning') for one in needed):
            return 'skipped'
        try:
            return 'warning' if body(self) == 'warning' else 'passed'
        except (Refused, ValueError, KeyError):
            return 'failed' if self.needs(name) else 'warning'

    def form(self):
        check(len(self.text.encode()) <= 256 * 1024, 'at most 256 KiB', 'too-large')
        self.parts = one_spelling(self.text)
        check(list(self.parts) == ['type', 'entry', 'proof', 'roots'], 'other members')
        check(self.parts['type'] == 'holdfast/bundle/v1', 'another type')

    def follow_roots(self):
        self.roots = follow(self.pinned, self.seen and self.seen['roots'], self.parts['roots'])
        if self.now >= self.roots.expires:
            check(self.purpose != 'register', 'the roots have expired')
            return 'warning'

    def read_entry(self):
        self.note = read_note(self.parts['entry'])
        self.entry, self.fleets = read_entry(self.note[0])
        self.digest = digest(self.note[0][:-1].encode()).hex()

    def namespace(self):
        check(self.entry['namespace'] == self.roots.namespace, 'another namespace')

    def release(self):
        threshold, keys = self.roots.release
        check(sum(signed_by(self.note, key) for key in keys) >= threshold, 'too few release keys signed')

    def nodes(self):
        warning = None
        for fleet in self.fleets:
            if fleet.entry['state'] == 'retired':
                continue
            absent = {one['node']: one['signed'] for one in fleet.entry.get('absent', [])}
            present = len(fleet.nodes) - len(absent)
            check(fleet.entry['state'] != 'active' or present >= fleet.quorum, 'fewer than a quorum signed')
            warning = 'warning' if absent else warning
            for node in fleet.nodes:
                signed = bytes.fromhex(absent.get(node.id.hex(), self.digest))
                self.signed_by_node(fleet, node, write('node/fleet-entry', fleet=fleet.id, signer=node.id, entry=signed))
        return warning

    def signed_by_node(self, fleet, node, statement):
        name = f'{node.name}.{fleet.id.hex()}'
        kind = b'\xff' + b'holdfast/v1/node/fleet-entry'
        key_id = digest(name.encode() + b'\n' + kind + node.identity_key)[:4]
        lines = [signature for *who, signature in self.note[1] if who == [name, key_id]]
        check(lines, 'a node did not sign')
        for signature in lines:
            verify(node.identity_key, statement, signature)

    def inclusion(self):
        index, hashes, self.checkpoint = read_proof(self.parts['proof'])
        origin, size, root, *_ = self.checkpoint[0].split('\n')
        check(origin == self.roots.log.name and signed_by(self.checkpoint, self.roots.log), 'not signed by the log')
        self.origin, self.size, self.newer = origin, int(size), int(size) - 1 - index
        self.tree_root = root_of(self.parts['entry'].encode(), index, self.size, hashes)
        check(self.tree_root == from_base64(root), 'not in the tree')

    def cosigned(self, side):
        self.times = getattr(self, 'times', {})
        self.times[side] = cosigned_at(self.checkpoint, getattr(self.roots, side))
        check(self.times[side], f'not cosigned by the {side}')

    def cosigners(self):
        times = [cosigned_at(self.checkpoint, one) for one in self.roots.cosigners]
        wanted = max(self.wanted, self.roots.cosigner_threshold if self.purpose == 'register' else 0)
        self.others = sorted(filter(None, times), key=lambda time: (time <= self.now + 3600, time), reverse=True)[:wanted]
        check(len(self.others) == wanted, 'too few cosigners cosigned')

    def sequence(self):
        if self.seen:
            own, before = self.entry['sequence'], self.seen['sequence']
            check(own >= before, 'older than what was seen')
            check(own != before or self.digest == self.seen['digest'], 'another entry of one sequence')
            check(own != before + 1 or self.entry['previous'] == self.seen['digest'], 'does not follow what was seen')

    def log_forward(self):
        if self.seen and self.seen['origin'] == self.origin:
            check(self.size >= self.seen['size'], 'the log is smaller than it was')
            check(self.size != self.seen['size'] or self.tree_root.hex() == self.seen['root'], 'another tree')

    def validity(self):
        check(seconds(self.entry['validFrom']) <= self.now < seconds(self.entry['validUntil']), 'not valid now')

    def freshness(self):
        times = [*self.times.values(), *self.others]
        check(self.newer == 0, 'the log has a newer entry')
        check(max(times) <= self.now + 3600 and min(times) >= self.now - 14 * DAY, 'not cosigned lately')

    def choose(self):
        wanted = [one for one in self.fleets if self.purpose in ('register', one.id.hex())]
        active = [one for one in wanted if self.purpose != 'register' or one.entry['state'] == 'active']
        check(active, 'the entry names no such fleet')
        self.fleet = active[0]

    def spread(self):
        for what in ('region',) if self.results['roots'] == 'failed' else self.roots.spread:
            places = [node[what] for node in self.fleet.entry['nodes']]
            check(max(map(places.count, places)) < self.fleet.threshold, f'one {what} has too many nodes')

    def simulated(self):
        if any(node['token']['simulated'] for node in self.fleet.entry['nodes']):
            check(self.allow_simulated, 'simulated tokens')
            return 'warning'

    def seen_after(self):
        """To be saved before the keys are used."""
        if self.seen and not self.results['sequence'] == self.results['log-forward'] == 'passed':
            return self.seen
        log = {'origin': self.origin, 'size': self.size, 'root': self.tree_root.hex(), 'roots': self.roots.text}
        return {'sequence': self.entry['sequence'], 'digest': self.digest} | log


CHECKS = {
    'bundle-form': ((), Bundle.form),
    'roots': (('bundle-form',), Bundle.follow_roots),
    'entry-form': (('bundle-form',), Bundle.read_entry),
    'namespace': (('entry-form', 'roots'), Bundle.namespace),
    'release': (('entry-form', 'roots'), Bundle.release),
    'nodes': (('entry-form',), Bundle.nodes),
    'inclusion': (('roots',), Bundle.inclusion),
    'witness': (('inclusion',), lambda self: self.cosigned('witness')),
    'operator': (('inclusion',), lambda self: self.cosigned('operator')),
    'third-parties': (('inclusion',), Bundle.cosigners),
    'sequence': (('entry-form',), Bundle.sequence),
    'log-forward': (('inclusion',), Bundle.log_forward),
    'validity': (('entry-form',), Bundle.validity),
    'freshness': (('inclusion', 'witness', 'operator', 'third-parties'), Bundle.freshness),
    'fleet': (('entry-form',), Bundle.choose),
    'spread': (('fleet',), Bundle.spread),
    'simulated': (('fleet',), Bundle.simulated),
}

if __name__ == '__main__':
    bundle = Bundle(sys.stdin.read(), Path(sys.argv[1]).read_text(), time.time())
    print(json.dumps(bundle.results, indent=2))
    sys.exit(not bundle.trusted)
