"""Reads a policy (c2sp.org/tlog-policy), and says whether a checkpoint holds to it: policy.py POLICY < CHECKPOINT"""
import sys

from errors import Refused
from log import COSIGNERS, NOTE, cosigned_at, read_note, read_vkey, signed_by


def holds(policy, note):
    logs, witnessed, quorum = [], {}, None
    for words in map(str.split, policy.splitlines()):
        match words:
            case ['log', vkey, *_]:
                logs.append(read_vkey(vkey, NOTE))
            case ['witness', name, vkey, *_]:
                witnessed[name] = cosigned_at(note, read_vkey(vkey, *COSIGNERS)) is not None
            case ['group', name, threshold, *members]:
                needed = {'all': len(members), 'any': 1}.get(threshold) or int(threshold)
                witnessed[name] = sum(witnessed[one] for one in members) >= needed
            case ['quorum', name]:
                quorum = name == 'none' or witnessed[name]
    return quorum and any(signed_by(note, log) and note[0].startswith(log.name + '\n') for log in logs)


if __name__ == '__main__':
    with open(sys.argv[1]) as file:
        policy = file.read()
    try:
        print('valid' if holds(policy, read_note(sys.stdin.read())) else 'too few')
    except Refused as refusal:
        print(refusal)
