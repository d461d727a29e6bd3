/** `historyHandler` in express: `app.post('/history', historyRoute(histories, userOf))`. */
import type { HistoryHandler } from '@holdfast/client/history/server';
import express from 'express';

/** @param userOf your login: it says who has sent a request */
export function historyRoute(
  histories: HistoryHandler,
  userOf: (request: express.Request) => string | undefined | Promise<string | undefined>,
): express.RequestHandler[] {
  return [
    express.json(),
    async (request, response) => {
      // The handler does not look at the address.
      const given = new Request('http://localhost', { method: 'POST', body: JSON.stringify(request.body) });
      const answer = await histories.handle(given, await userOf(request));
      response.status(answer.status).json(await answer.json());
    },
  ];
}
