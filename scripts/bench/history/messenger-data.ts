/** Generates the data of a messenger: a SQLite database, and media that do not compress. */
import { randomBytes, randomInt, randomUUID } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { wordlist } from '@scure/bip39/wordlists/english.js';

export interface Size {
  readonly messages: number;
  readonly files: number;
  readonly meanFileBytes: number;
}

const CHATS = 200;
const DAY = { messages: 200, chats: 20 };

/** Words have Zipf's distribution, as in a language. */
const word = (): string | undefined => wordlist[Math.floor(wordlist.length ** Math.random())];
const sentence = (): string => Array.from({ length: randomInt(1, 28) }, word).join(' ');

function addMessages(folder: string, count: number, chatOf: (number: number) => number): void {
  const database = new DatabaseSync(join(folder, 'messages.db'));
  database.exec(`PRAGMA cache_size = -500000;
    CREATE TABLE IF NOT EXISTS messages (id INTEGER PRIMARY KEY, guid TEXT UNIQUE, chat INT, sent INT, body TEXT);
    CREATE INDEX IF NOT EXISTS by_chat ON messages (chat, sent);
    BEGIN`);
  const insert = database.prepare('INSERT INTO messages (guid, chat, sent, body) VALUES (?, ?, ?, ?)');
  for (let number = 0; number < count; number += 1)
    insert.run(randomUUID(), chatOf(number), Date.now(), sentence());
  database.exec('COMMIT; PRAGMA journal_mode = WAL');
  database.close();
}

export function generate(folder: string, { messages, files, meanFileBytes }: Size): void {
  mkdirSync(join(folder, 'media'), { recursive: true });
  addMessages(folder, messages, () => randomInt(CHATS));
  for (let number = 0; number < files; number += 1) {
    const bytes = Math.ceil(-meanFileBytes * Math.log(1 - Math.random()));
    writeFileSync(join(folder, 'media', `${number}.jpg`), randomBytes(bytes));
  }
}

export function addDay(folder: string): void {
  const first = randomInt(CHATS);
  addMessages(folder, DAY.messages, (number) => (first + (CHATS / DAY.chats) * number) % CHATS);
}

/** Sums the messages up. The bytes of a restored database differ, because a backup zeroes the unused parts of pages. */
export function summaryOfMessages(folder: string): string {
  using database = new DatabaseSync(join(folder, 'messages.db'));
  const sums = 'SELECT count(*), sum(id), sum(chat), sum(length(guid || body)) FROM messages NOT INDEXED';
  return JSON.stringify([database.prepare(sums).get(), database.prepare('PRAGMA quick_check').all()]);
}
