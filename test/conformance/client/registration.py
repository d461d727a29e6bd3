"""Registrations: made, sealed, encoded and read."""
from dataclasses import dataclass

from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.keywrap import aes_key_wrap_with_padding

import curve
import oprf
from errors import check
from fleet import KINDS, SEALING_SUITES, slot_id, write_place
from hardening import Keys, check_kdf, hkdf, owner_scalar, seal
from statements import SUITE, Reader, counted, digest, tagged, uint

KDFS = ['none', 'argon2id']
NO_KDF = {'kind': 'none', 'memoryKiB': 0, 'passes': 0, 'parallelism': 0}
POLICY = ['guesses', 'coolingOffSeconds', 'graceSeconds']


@dataclass
class Drawn:
    """All that is random in a registration."""

    key: int
    coefficients: list
    salt: bytes
    kept_salt: bytes
    ephemeral: list


def shares_of(drawn, n):
    polynomial = [drawn.key, *drawn.coefficients]
    return [sum(c * i**power for power, c in enumerate(polynomial)) % curve.N for i in range(1, n + 1)]


def make(fleet, place, generation, secret, typed, policy, kdf, drawn):
    """@returns the registration, and the scalar of its unlock key"""
    shares = shares_of(drawn, len(fleet.nodes))
    public_shares = [curve.encode(curve.multiply(curve.G, share)) for share in shares]
    keys = Keys(oprf.output_of(typed, oprf.evaluate(typed, drawn.key)), drawn.salt, kdf)
    unlock_key = curve.encode(curve.multiply(curve.G, keys.unlock))
    box = seal(keys, secret)
    own = b'holdfast/v1/kept'
    bound = own + slot_id(place) + unlock_key + drawn.salt + box
    clear = curve.scalar_bytes(drawn.key) + curve.scalar_bytes(keys.unlock)
    kept = ChaCha20Poly1305(hkdf(secret, drawn.kept_salt, own, 32)).encrypt(bytes(12), clear, bound)
    core = write_core(
        fleet, place, generation, policy, NO_KDF | kdf,
        unlock_key=unlock_key,
        owner_key=curve.encode(curve.multiply(curve.G, owner_scalar(secret))),
        salt=drawn.salt, public_shares=public_shares, secret=box, kept=drawn.kept_salt + kept,
    )
    sealed = [
        uint(1 + SEALING_SUITES.index(node.sealing), 1) + seal_share(fleet, node, share, ephemeral, core, slot_id(place), generation)
        for node, share, ephemeral in zip(fleet.nodes, shares, drawn.ephemeral)
    ]
    return uint(len(core), 2) + core + b''.join(sealed), keys.unlock


def make_tombstone(fleet, place, generation, policy, unlock):
    unlock_key = curve.encode(curve.multiply(curve.G, unlock))
    core = write_core(fleet, place, generation, policy, NO_KDF, unlock_key=unlock_key)
    return uint(len(core), 2) + core


def write_core(
    fleet, place, generation, policy, kdf, unlock_key, owner_key=b'', salt=b'', public_shares=(), secret=b'', kept=b''
):
    return b''.join([
        tagged('holdfast/v2/registration'), uint(SUITE, 2), fleet.id, write_place(*place), uint(generation, 4),
        uint(not public_shares, 1), unlock_key, counted(owner_key), *(uint(policy[name], 4) for name in POLICY),
        uint(KDFS.index(kdf['kind']), 1), uint(kdf['memoryKiB'], 4), uint(kdf['passes'], 4),
        uint(kdf['parallelism'], 1), counted(salt), uint(len(public_shares), 1), *public_shares,
        counted(secret), counted(kept), counted(b''),
    ])  # fmt: skip


def seal_share(fleet, node, share, ephemeral, core, slot, generation):
    ephemeral_key = curve.encode(curve.multiply(curve.G, ephemeral))
    context = digest(
        tagged('holdfast/v1/share') + uint(SUITE, 2) + fleet.id + node.id + node.sealing_key
        + ephemeral_key + slot + uint(generation, 4) + digest(core)
    )
    shared = curve.x_of(curve.multiply(curve.decode(node.sealing_key), ephemeral))
    if node.sealing == 'x963':
        wrapping_key = digest(shared + uint(1, 4) + context)
    else:
        aes = Cipher(algorithms.AES(shared), modes.CBC(bytes(16))).encryptor()
        wrapping_key = aes.update(context) + aes.finalize()
    x, y = curve.multiply(curve.G, share)
    pkcs8 = (
        bytes.fromhex('308187020100301306072a8648ce3d020106082a8648ce3d030107046d306b0201010420')
        + uint(share, 32) + bytes.fromhex('a144034200') + b'\4' + uint(x, 32) + uint(y, 32)
    )
    return ephemeral_key + aes_key_wrap_with_padding(wrapping_key, pkcs8)


@dataclass
class Registration:
    data: bytes
    slot: bytes
    generation: int
    digest: bytes
    tombstone: bool
    unlock_key: bytes
    owner_key: bytes
    guesses: int
    kdf: dict
    salt: bytes
    public_shares: list
    secret: bytes


def read(data, fleet):
    whole = Reader(data)
    core = whole.take(whole.uint(2))
    reader = Reader(core)
    reader.tag('holdfast/v2/registration')
    check(reader.uint(2) == SUITE, 'another suite')
    check(reader.take(32) == fleet.id, 'for another fleet', 'wrong-fleet')
    place = reader.counted(64).decode(), reader.take(32), (KINDS[reader.uint(1)], reader.counted(32))
    generation, tombstone, unlock_key = reader.uint(4), reader.flag(), reader.take(33)
    owner_key, guesses, _, _ = reader.counted(33), reader.uint(4), reader.uint(4), reader.uint(4)
    kdf = {'kind': KDFS[reader.uint(1)]}
    kdf |= {'memoryKiB': reader.uint(4), 'passes': reader.uint(4), 'parallelism': reader.uint(1)}
    salt = reader.counted(32)
    public_shares = [reader.take(33) for _ in range(reader.uint(1))]
    secret, _, _ = reader.counted(128), reader.counted(128), reader.counted(2048)
    reader.end()
    check(generation > 0, 'generations begin at 1')
    check(len(public_shares) == (0 if tombstone else len(fleet.nodes)), 'not a share for each node')
    check_kdf(kdf)
    hashes = []
    for _ in public_shares:
        suite = whole.uint(1)
        check(suite <= len(SEALING_SUITES), 'an unknown sealing suite')
        mark = b'' if suite == 1 else uint(suite, 1)
        hashes.append(digest(mark + whole.take(33 + 152)) if suite else whole.take(32))
    whole.end()
    own = digest(tagged('holdfast/v1/registration-digest') + digest(core) + b''.join(hashes))
    return Registration(
        data, slot_id(place), generation, own, tombstone, unlock_key, owner_key, guesses, kdf, salt, public_shares, secret
    )
