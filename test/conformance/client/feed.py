"""What happened to the account, and objections ("Events and cancellations")."""
import proofs
from errors import Refused


def events(slot):
    """@returns each event, and the nodes that tell it"""
    for _ in slot.each_node():
        heard, nonce = slot.carrier.ask('events')
        texts = {bytes.fromhex(one['node']): one['events'] for one in heard.envelope['events']}
        told = proofs.read_events(slot.fleet, slot.place[1], nonce, heard.said, texts)
        if told is not None:
            return told
    raise Refused('no-quorum', 'too few nodes tell the events')


def cancel(slot, event, owner):
    """Objects to what was announced. @returns whether it stands"""
    tenant, account, (kind, _) = slot.place
    by = {'tenant': tenant, 'account': account.hex(), 'way': {'kind': kind, 'name': ''}}
    about = {'slot': slot.id, 'generation': event['generation'], 'digest': bytes.fromhex(event['digest'])}
    statement = slot.statement('unlock/cancel', owner, bySlot=slot.id, **about)
    for _ in slot.each_node():
        slot.carrier.call('cancel', cancelled={'by': by, 'cancel': statement})
        for one, nodes in events(slot):
            if (one['kind'], one['digest']) == ('cancelled', event['digest']) and len(nodes) >= slot.fleet.quorum:
                return True
    return False
