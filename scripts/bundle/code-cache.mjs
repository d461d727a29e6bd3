/**
 * Starts the bundled command from `program.js` beside it (programs.ts copies this file there). Node's own
 * compile cache is made before a module runs, so it lacks nearly all functions of a bundle. This one is made
 * afterwards, for each subcommand. Until then a subcommand uses the cache of the outermost function, which saves
 * parsing the bundle. A cache of all functions would take longer to load than a program takes to compile its own.
 */
const { chmodSync, existsSync, readFileSync, renameSync, writeFileSync } =
  process.getBuiltinModule('node:fs');
const { Script } = process.getBuiltinModule('node:vm');

const filename = `${import.meta.dirname}/program.js`;
const words = process.argv.slice(2, 4).filter((word) => /^[a-z]{1,20}$/.test(word));
const cache = `${filename}.${words.join('-')}.cache`;
const isFirstRun = !existsSync(cache);
const cachedData = readFileSync(isFirstRun ? `${filename}.outermost` : cache);
const script = new Script(readFileSync(filename, 'latin1'), { filename, cachedData });

function save() {
  try {
    // The nodes of a fleet end together, and only the first one pays for making the cache.
    const unfinished = `${cache}.unfinished`;
    writeFileSync(unfinished, '', { flag: 'wx' });
    writeFileSync(unfinished, script.createCachedData());
    // Nodes run with a strict umask, and some tests as other users.
    chmodSync(unfinished, 0o644);
    renameSync(unfinished, cache);
  } catch {
    // Another process makes the cache, or this user may not write here.
  }
}

if (isFirstRun) process.once('exit', (code) => code === 0 && !existsSync(cache) && save());
await script.runInThisContext()(import.meta);
