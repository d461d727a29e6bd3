/** The members of requests, replies and records whose names in JSON differ from the program's, for `v.renamed`. */
export const WIRE_NAMES = {
  freed: 'resetOrder',
  freeing: 'pendingReset',
  pass: 'accessToken',
  standing: 'activeRegistration',
  way: 'method',
} as const;
