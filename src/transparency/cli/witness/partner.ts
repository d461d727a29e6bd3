/** `holdfast witness init` and `join`: the steps by which a witness or a cosigner joins a deployment. */

import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { Command, Option } from 'commander';
import { useFilesBeside } from '#hsm/config';
import { print, say, stderrLogger } from '#platform/output';
import { confirmed, Stopped } from '#platform/prompts';
import { readText, writeAtomically } from '#platform/system';
import { fail, jsonText, toBase64url } from '#protocol/base';
import { draftTakeover, rootKeyId, standbyWitnessOf } from '#protocol/publishing';
import { isoTime, type Root } from '#protocol/trust';
import { describeThreshold } from '../../audit/root-terms.ts';
import { readConfig } from '../../witness/config.ts';
import {
  firstConfig,
  type InitOptions,
  makeTrialTokens,
  parseAddress,
  standbyKeys,
} from '../../witness/init.ts';
import { joinDeployment, withConfigLock } from '../../witness/join.ts';
import { withRootKey } from '../../witness/keys/root.ts';
import { certificateRequest } from '../../witness/keys/tls.ts';
import { makeOffer, readRequest, requestDigest } from '../../witness/partner-files.ts';
import { ensureSelfSigned } from '../../witness/self-signed.ts';
import { setUpWitness } from '../../witness/setup.ts';

type Options = InitOptions & { config: string; softhsm?: true; ca?: string; selfSigned?: true };

export const configOption = (): Option =>
  new Option('--config <file>', 'its configuration; the other files are beside it').default('witness.json');
const pinOptions = () => ({ logger: stderrLogger(), stop: new AbortController().signal });

export function partnerCommands(): Command[] {
  const init = new Command('init')
    .description('make the configuration, the keys, a certificate request, and the offer for the operator')
    .requiredOption('--url <url>', 'where others reach it: https://witness.example.org')
    .option('--log', 'keep the log, as the witness (default: only be one of its cosigners)')
    .addOption(
      new Option(
        '--standby <offer>',
        'stand by to continue the log of the witness with this offer.json',
      ).implies({ log: true }),
    )
    .option('--operator-port <port>', 'with --log: where the operator submits', Number, 8444)
    .option('--module <path>', 'the PKCS#11 module with the tokens "witness" and, with --log, "witness-root"')
    .option(
      '--ceremony <name>',
      'custodians with cards of this ceremony give the PINs (default: files LABEL.pin)',
    )
    .addOption(
      new Option('--softhsm', 'make the tokens in SoftHSM, which protects nothing').conflicts([
        'module',
        'ceremony',
      ]),
    )
    .option('--ca <file>', 'the authority of its TLS certificate, if that is not a public one')
    .addOption(
      new Option('--self-signed', 'make that certificate here, and put it into the offer').conflicts('ca'),
    )
    .addOption(configOption())
    .action((options: Options) => {
      mkdirSync(dirname(options.config), { recursive: true });
      // Take the lock, because a concurrent run could replace the PIN of a token that this one has just made.
      return withConfigLock(options.config, () => initialise(options));
    });
  const joining = new Command('join')
    .description("take the operator's request: sign its root, or become a cosigner of its log")
    .argument('<request>', 'request.json from the operator')
    .option('--yes', 'do not ask for confirmation')
    .option('--start', 'then run it, as "holdfast witness start" does')
    .addOption(configOption())
    .action(async (file: string, { config, yes, start }: { config: string; yes?: true; start?: true }) => {
      useFilesBeside(config);
      const request = readRequest(file);
      const confirm = async (root: Root): Promise<void> => {
        showRoot(root, requestDigest(request));
        if (request.takeover)
          say(
            `This REPLACES THE WITNESS by ${root.witness.name}, for good. Agree only if you know that the witness is lost.`,
          );
        if (!yes) await requireConsent();
      };
      const result = await joinDeployment(config, request, { ...pinOptions(), confirm });
      if (start && result === 'joined') return startAfresh(config);
      say(
        result === 'joined'
          ? 'Joined. Now start it, or restart it: holdfast witness start. So that it outlives a reboot, use "holdfast witness service" instead.'
          : 'The request names this standby, and its root token works. Keep this folder and the tokens. Nothing runs until a takeover.',
      );
    });
  return [init, joining];
}

/**
 * Starts the witness by replacing this process (execve), so that the process that faces the network never had
 * the PIN of the root token.
 */
function startAfresh(config: string): void {
  say('Joined. Next: tell the operator that it runs. After a stop, run: holdfast witness start');
  const program = [process.execPath, ...process.execArgv, ...process.argv.slice(1, 2)];
  process.execve?.(process.execPath, [...program, 'witness', 'start', '--config', config], {
    ...process.env,
  });
  fail('system', 'this system cannot replace a process: run "holdfast witness start"');
}

async function initialise(options: Options): Promise<void> {
  const { config: file, softhsm, module, ca, selfSigned } = options;
  const folder = dirname(file);
  const address = parseAddress(options.url);
  const given = ca && readText(ca, { key: '--ca' });
  if (!existsSync(file)) {
    if (!softhsm && module === undefined) fail('configuration', 'pass --module, or --softhsm for a trial');
    const first = firstConfig(options);
    if (softhsm) await makeTrialTokens(resolve(folder), options);
    writeAtomically(file, jsonText(first), { isPublic: true });
  } else say(`${file} exists, and is used as it is.`);
  useFilesBeside(file);
  const config = readConfig(file);
  if (options.log && config.log === undefined)
    fail('configuration', `${file} is that of a cosigner: take another folder for a log`);
  if (options.standby !== undefined && config.log?.standbyFor !== standbyKeys(options.standby).standbyFor)
    fail('configuration', `${file} is not that of a standby for this witness: take another folder`);
  const { witness, log } = await setUpWitness(config, pinOptions());
  const authority = selfSigned ? await ensureSelfSigned(config, address) : given;
  const offer = makeOffer({
    vkey: witness.text,
    url: address.origin,
    ...(authority && { authority }),
    ...(config.log &&
      log && {
        log: {
          vkey: log.text,
          operatorUrl: `https://${address.hostname}:${config.log.operator.port}`,
          rootKey: await withRootKey(config.log, pinOptions(), ({ publicKey }) => toBase64url(publicKey)),
        },
      }),
  });
  const offerFile = join(folder, 'offer.json');
  const csrFile = join(folder, 'tls.csr');
  writeFileSync(offerFile, jsonText(offer));
  const csr = selfSigned
    ? undefined
    : config.public.tlsKeyFile && (await certificateRequest(config.public.tlsKeyFile, address.origin));
  if (csr) writeFileSync(csrFile, csr);
  say(
    `Send the operator this file.${csr ? ` Have ${csrFile} certified, and save the result as tls.pem.` : ''}`,
  );
  if (options.standby && offer.log) say(`Tell the witness the id of your root key: ${rootKeyId(offer.log)}`);
  say('Next, when the operator has answered: holdfast witness join request.json --start');
  print(offerFile);
}

function showRoot(root: Root, digest: string): void {
  const { version, namespace, expires, spread, custody, log, release } = root;
  const names = (keys: Root['release']['keys']): string => keys.map(({ name }) => name).join(', ') || 'none';
  const nodes = spread === 'regions' ? 'ONE organisation may run all' : 'no organisation may run a majority';
  say(`Root ${version} of ${namespace}, until ${isoTime(expires)}`);
  say(`  log:            ${log.name}${root.operatorRunsLog ? ', which the operator runs itself' : ''}`);
  say(`  nodes:          ${nodes}`);
  say(
    `  PINs:           ${custody ? `you vouch that real TPMs keep those of ${custody.join(', ')} (experimental)` : 'people may have them'}`,
  );
  say(`  entry signing:  ${release.threshold} of ${names(release.keys)}`);
  say(`  cosigners:      ${names(root.cosigners)}`);
  say(`                  ${describeThreshold(root)}`);
  const standby = standbyWitnessOf(root);
  if (standby !== undefined) {
    const days = +(standby.silenceSeconds / 86_400).toFixed(2);
    say(`  standby:        ${draftTakeover(root).witness.name}, with the root key ${rootKeyId(standby)}`);
    say(
      `                  takes over when ${standby.threshold} of the cosigners attest ${days} days of silence`,
    );
    say('                  Clients will trust it as they trust the witness.');
  }
  say(`  request:        ${digest}`);
}

async function requireConsent(): Promise<void> {
  const answer = await confirmed('Did the operator tell you this digest of the request, and do you agree?');
  if (answer === undefined) fail('configuration', 'there is no terminal to confirm at: pass --yes');
  if (!answer) throw new Stopped('SIGINT');
}
