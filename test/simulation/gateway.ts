/** Carries out a device's call as an honest node's listener does (src/node/server/http). */
import { HoldfastError } from '../../src/protocol/base/errors.ts';
import type { Call, CallResult } from '../../src/protocol/quorum/client/effects.ts';
import type { AccountEvent } from '../../src/protocol/quorum/record.ts';
import type { Caller } from '../../src/protocol/quorum/requests.ts';
import { parseRegistration } from '../../src/protocol/registration/registration.ts';
import type { Node } from './node.ts';

export async function serve(node: Node, call: Call, caller: Caller): Promise<CallResult> {
  try {
    return await carry(node, call, caller);
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    return { said: [], refused: [] };
  }
}

async function carry({ service: { clients, fleet } }: Node, call: Call, caller: Caller): Promise<CallResult> {
  switch (call.op) {
    case 'status':
      return clients.status({ caller, request: call.request });
    case 'wait':
      return clients.wait({ caller, request: call.request });
    case 'owners':
      return clients.owners({ caller, request: call.request });
    case 'nonce':
      return clients.nonce({ caller, request: call.request });
    case 'assert':
      return clients.assert({
        caller,
        request: call.request,
        element: call.element,
        assertion: call.assertion,
      });
    case 'register': {
      const { request, approval } = call;
      const registration = parseRegistration(call.registration, fleet);
      return clients.register({ caller, request, registration, ...(approval && { approval }) });
    }
    case 'activate':
      return clients.activate(call.activeRegistration, caller.place);
    case 'attempt':
      return clients.attempt({ caller, request: call.request, element: call.element, shown: call.shown });
    case 'confirm':
      return clients.confirm(call.confirmed, caller.place);
    case 'cancel':
      return { said: [], refused: (await clients.cancel(caller.place, call.cancelled)).refused };
    case 'events': {
      const { reports, refused } = await clients.events({ caller, request: call.request });
      const feeds = reports.map(({ node, events }) => ({
        node,
        text: events,
        events: JSON.parse(events) as AccountEvent[],
      }));
      return { said: reports.map(({ node, signed }) => ({ node, signed })), refused, feeds };
    }
  }
}
