"""What stands of a passkey in a registration, and what its authenticator signs ("Passkeys")."""
from errors import check
from statements import counted, digest, tagged, uint

ALGORITHMS = ['ES256', 'EdDSA', 'RS256']


def write_credential(own, algorithm, public_key, relying_party, origins, name):
    check(own and relying_party and 0 < len(origins) <= 8, 'a passkey has an id, a relying party and 1 to 8 origins')
    check(len(own) <= 1023, 'an id has at most 1023 bytes', 'too-large')
    texts = [counted(origin.encode()) for origin in origins]
    return b''.join([
        counted(own), uint(ALGORITHMS.index(algorithm), 1), counted(public_key), counted(relying_party.encode()),
        uint(len(texts), 1), *texts, counted(name.encode()),
    ])  # fmt: skip


def challenge(fleet, client_key, offered, nonces):
    pairs = [node + nonce for node, nonce in nonces]
    lists = uint(len(offered), 1) + b''.join(offered) + uint(len(pairs), 1) + b''.join(pairs)
    return digest(tagged('holdfast/v1/assertion') + fleet + client_key + lists)
