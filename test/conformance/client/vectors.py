"""Holds this client against the vectors. Prints each case that differs; the last line counts.

python3 vectors.py FOLDER
"""
import json
import sys
from pathlib import Path

import curve
import hardening
import oprf
import passkey
import proofs
import registration
import typed
from ask import account_of
from bundle import Bundle
from errors import Refused
from fleet import Fleet, Node, account_id, home_of, read_entry, slot_id, thumbprint, to_base64url
from statements import TYPES, digest, read, verify, write


def unhex(value):
    return bytes.fromhex(value)


def fleet_of(given):
    nodes = [
        Node(unhex(one['identityKey']), unhex(one['sealingKey']), sealing=one.get('sealing', 'aes-cbc'))
        for one in given['nodes']
    ]
    return Fleet(given['namespace'], given['quorum'], given['threshold'], nodes)


def way_of(given):
    return given['kind'], unhex(given['name'])


def place_of(given):
    return given['tenant'], unhex(given['account']), way_of(given['way'])


def passcodes(given):
    return {'input': typed.passcode(given['typed']).hex()}


def recovery_codes(given):
    if 'random' in given:
        return {'code': typed.make_recovery_code(unhex(given['random']))}
    return {'input': typed.recovery_code(given['typed']).hex()}


def ids(given):
    if 'fleet' in given:
        fleet = fleet_of(given['fleet'])
        return {'fleet': fleet.id.hex(), 'nodes': [node.id.hex() for node in fleet.nodes]}
    if 'issuer' in given:
        return {'account': account_id(given['namespace'], given['issuer'], given['subject']).hex()}
    if 'tenant' in given:
        return {'slot': slot_id(place_of(given)).hex()}
    if 'fleets' in given:
        fleets = [one | {'id': one['fleet']['id']} for one in given['fleets']]
        return {'home': home_of(fleets, unhex(given['account']))}
    jwk, signer = thumbprint(unhex(given['clientKey']))
    return {'jwk': jwk, 'signer': signer.hex()}


def passes(given):
    _, signer = thumbprint(unhex(given['clientKey']))
    account = account_of(given['pass'], given['namespace'], signer, given['nowSeconds'])
    return {'account': account.hex(), 'slot': slot_id((given['tenant'], account, way_of(given['way']))).hex()}


def scalars(given):
    return {'scalar': curve.scalar_bytes(curve.scalar_from(unhex(given['seed']))).hex()}


def oprf_steps(given):
    text, blind, key = unhex(given['input']), *(int(given[name], 16) for name in ('blind', 'key'))
    hashed = curve.hash_to_curve(text, oprf.TAG)
    blinded = oprf.evaluate(text, blind)
    evaluated = curve.multiply(blinded, key)
    output = oprf.output_of(text, curve.multiply(evaluated, pow(blind, -1, curve.N)))
    points = {'hashed': hashed, 'element': blinded, 'evaluated': evaluated}
    return {name: curve.encode(point).hex() for name, point in points.items()} | {'output': output.hex()}


def elements(given):
    if 'element' in given:
        return {'proven': oprf.is_proven(unhex(given['element']))}
    made = oprf.element(unhex(given['input']), int(given['blind'], 16))
    return {'element': made.hex(), 'body': digest(made).hex()}


def keys(given):
    if 'backupKey' in given:
        scalar = hardening.owner_scalar(unhex(given['backupKey']))
        return {'scalar': curve.scalar_bytes(scalar).hex(), 'publicKey': curve.encode(curve.multiply(curve.G, scalar)).hex()}
    if 'encryptionKey' in given:
        secret = hardening.open_box(*(unhex(given[name]) for name in ('encryptionKey', 'commitment', 'encryptedSecret')))
        return {'secret': secret and secret.hex()}
    made = hardening.Keys(unhex(given['output']), unhex(given['salt']), given['kdf'])
    public_key = curve.encode(curve.multiply(curve.G, made.unlock))
    return {
        'encryptionKey': made.encryption.hex(),
        'commitment': made.commitment.hex(),
        'unlock': {'scalar': curve.scalar_bytes(made.unlock).hex(), 'publicKey': public_key.hex()},
        'encryptedSecret': hardening.seal(made, unhex(given['secret'])).hex(),
    }


def registrations(given):
    fleet = fleet_of(given['fleet'])
    if 'registration' in given:
        found = registration.read(unhex(given['registration']), fleet)
        return {
            'slot': found.slot.hex(), 'generation': found.generation, 'digest': found.digest.hex(),
            'tombstone': found.tombstone, 'unlockKey': found.unlock_key.hex(), 'ownerKey': found.owner_key.hex(),
            'kdf': found.kdf | {'salt': found.salt.hex()},
        }  # fmt: skip
    drawn = registration.Drawn(
        int(given['key'], 16), [int(one, 16) for one in given['coefficients']],
        unhex(given['salt']), unhex(given['keptSalt']), [int(one, 16) for one in given['ephemeralScalars']],
    )  # fmt: skip
    place, secret, text = place_of(given['place']), unhex(given['secret']), unhex(given['input'])
    made, _ = registration.make(fleet, place, given['generation'], secret, text, given['policy'], given['kdf'], drawn)
    shares = registration.shares_of(drawn, len(fleet.nodes))
    return {
        'shares': [curve.scalar_bytes(share).hex() for share in shares],
        'publicShares': [curve.encode(curve.multiply(curve.G, share)).hex() for share in shares],
        'core': digest(made[2 : 2 + int.from_bytes(made[:2], 'big')]).hex(),
        'registration': made.hex(),
    }


def value_of(form, value):
    """Numbers of 64 bits are texts, words are words, all else that is a text is hex."""
    if isinstance(value, list):
        return [value_of(form.removeprefix('list of '), one) for one in value]
    if isinstance(value, dict):
        return {name: value_of(form, one) for name, one in value.items()}
    if form == 'u64':
        return int(value)
    return unhex(value) if isinstance(value, str) and not form.startswith('one of') else value


def statements(given):
    if 'publicKey' in given:
        return {'verifies': verifies(*(unhex(given[name]) for name in ('publicKey', 'signed', 'signature')))}
    if 'signed' in given:
        return read(given['type'], unhex(given['signed'])) and {}
    fields = {name: unhex(given['fields'][name]) for name in ('fleet', 'signer')}
    fields |= {name: value_of(form, given['fields'][name]) for form, name in TYPES[given['type']]}
    return {'signed': write(given['type'], **fields).hex()}


def verifies(*signed):
    try:
        verify(*signed)
        return True
    except Refused:
        return False


def requests(given):
    """The carried members stand in the vector; here the signed bytes are made, and the way in and key around them."""
    body = {'way': {'kind': given['way']['kind'], 'name': ''}, 'clientKey': to_base64url(unhex(given['clientKey']))}
    if 'operation' not in given:
        return {'body': body}
    fields = {name: value_of(form, given[name]) for form, name in TYPES['client/request']}
    _, signer = thumbprint(unhex(given['clientKey']))
    signed = write('client/request', fleet=unhex(given['fleet']), signer=signer, **fields)
    return {'signed': signed.hex(), 'body': body | {'request': {'signed': to_base64url(signed)}}}


def signed_of(given):
    return unhex(given['signed']), unhex(given['signature'])


def standings(given):
    standing = given['standing']
    votes = [signed_of(vote) for vote in standing['votes']]
    activation = signed_of(standing['activation'])
    found = proofs.read_standing(fleet_of(given['fleet']), unhex(standing['registration']), votes, activation)
    return {'slot': found.slot.hex(), 'generation': found.generation, 'digest': found.digest.hex()}


def locks(given):
    lock = proofs.read_lock(fleet_of(given['fleet']), [signed_of(vote) for vote in given['lock']])
    return {name: value.hex() if isinstance(value, bytes) else value for name, value in lock.items()}


def numbers(given):
    if 'nodes' not in given:
        return {'step': proofs.step_of(given['guesses'])}
    quorum = given['nodes'] // 2 + 1
    may_lie = given['nodes'] - quorum
    if 'guesses' in given:
        reports = [(one['tried'], one['cleared']) for one in given['reports']]
        return {'left': proofs.guesses_left(given['guesses'], given['attempt'], reports, may_lie)}
    if 'step' in given:
        return {'next': proofs.next_within(given['step'], given['reports'], quorum)}
    return {'next': proofs.believed(given['reports'], may_lie) + 1}


def answers(given):
    fleet = fleet_of(given['fleet'])
    found = registration.read(unhex(given['registration']), fleet)
    pieces = [(one['index'], unhex(one['evaluated'])) for one in given['answers']]
    sure, liars, secret, _ = oprf.open_registration(fleet, found, unhex(given['input']), int(given['blind'], 16), pieces)
    return {'sure': sure, 'liars': liars, 'secret': secret and secret.hex()}


def events(given):
    said = [(unhex(one['node']), signed_of(one)) for one in given['said']]
    texts = {unhex(one['node']): one['events'] for one in given['events']}
    fleet = fleet_of(given['fleet'])
    told = proofs.read_events(fleet, unhex(given['account']), unhex(given['nonce']), said, texts)
    if told is None:
        raise Refused('no-quorum', 'too few texts')
    return {'events': [own | {'certain': len(nodes) > fleet.may_lie} for own, nodes in told]}


def entries(given):
    entry, fleets = read_entry(given['line'])
    own = {'digest': digest(given['line'].removesuffix('\n').encode()).hex(), 'sequence': entry['sequence']}
    return own | {'fleets': [{'id': fleet.id.hex(), 'state': fleet.entry['state']} for fleet in fleets]}


def bundles(given):
    purpose = given['purpose'].get('fleet', 'register')
    policy = given['policy']['thirdParties'], given['policy']['allowSimulated']
    bundle = Bundle(given['bundle'], given['roots'], given['nowMs'] / 1000, purpose, *policy, given.get('seen'))
    gives = {'trusted': bundle.trusted, 'checks': bundle.results}
    return gives | ({'fleet': bundle.fleet.id.hex(), 'seenAfter': bundle.seen_after()} if bundle.trusted else {})


def passkeys(given):
    if 'credential' in given:
        one = given['credential']
        names = one['relyingParty'], one['origins'], one['name']
        return {'encoded': passkey.write_credential(unhex(one['id']), one['algorithm'], unhex(one['publicKey']), *names).hex()}
    nonces = [(unhex(one['node']), unhex(one['nonce'])) for one in given['nonces']]
    offered = [unhex(one) for one in given['offered']]
    return {'challenge': passkey.challenge(unhex(given['fleet']), unhex(given['clientKey']), offered, nonces).hex()}


CHECKS = {
    'passcodes': passcodes, 'recovery-codes': recovery_codes, 'ids': ids, 'passes': passes, 'scalars': scalars, 'oprf': oprf_steps,
    'elements': elements, 'keys': keys, 'registrations': registrations, 'statements': statements,
    'requests': requests, 'standings': standings, 'locks': locks, 'numbers': numbers, 'answers': answers,
    'events': events, 'entries': entries, 'bundles': bundles, 'passkeys': passkeys,
}  # fmt: skip


def covers(expected, got):
    """Whether all that we made is in the vector; the vector may say more, such as signatures."""
    if isinstance(got, dict):
        return isinstance(expected, dict) and all(name in expected and covers(expected[name], got[name]) for name in got)
    if isinstance(got, list):
        return len(expected) == len(got) and all(covers(*pair) for pair in zip(expected, got))
    return expected == got


def main(folder):
    cases = wrong = 0
    for name, check in CHECKS.items():
        for case in json.loads((folder / f'{name}.json').read_text())['cases']:
            try:
                got = {'gives': check(case['given'])}
            except Refused as refused:
                got = {'refused': refused.code}
            cases += 1
            if not covers(case, got):
                wrong += 1
                print(f'{name}: {case["name"]}: expected {case.get("gives", case.get("refused"))}, got {got}')
    print(f'{cases} cases, {wrong} wrong')
    return wrong > 0


if __name__ == '__main__':
    sys.exit(main(Path(sys.argv[1])))
