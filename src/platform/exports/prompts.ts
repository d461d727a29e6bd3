/** Asking people at a terminal, and showing progress. */

export { seconds } from '../terminal/arguments.ts';
export { beginWaiting, endWaiting, Stopped, tellWaiting, whileAsking } from '../terminal/progress.ts';
export { askAtTerminal, confirmed } from '../terminal/question.ts';
export {
  askFor,
  askForLines,
  askForNew,
  type NewSecretPrompt,
  type Prompt,
} from '../terminal/secret-prompt.ts';
