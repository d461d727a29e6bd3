// Gives the page the trial fleet's profile, and relays its requests: a browser does not trust that fleet's certificates.
import { readFileSync } from 'node:fs';

const read = (name) => readFileSync(`${process.env.FLEET ?? '../../.holdfast'}/${name}`, 'utf8');
const { accounts } = JSON.parse(read('profile.json'));
const nodes = JSON.parse(read('fleet-entry.json')).fleets[0].nodes.map(({ url }) => url);

function relay(target) {
  const path = `/${new URL(target).host}`;
  return [path, { target, secure: false, rewrite: (url) => url.slice(path.length) }];
}

export default {
  define: { PROFILE: read('app-profile.json'), LOGIN_SERVER: JSON.stringify(accounts) },
  server: { proxy: Object.fromEntries([...nodes, accounts].map(relay)) },
};
