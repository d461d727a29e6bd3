/** Asks after a move whether to end the recovery methods that only the old fleet still has. */

import type { AccountItem } from '#client';
import { Actions, Busy, Button, Page } from '../components/page.tsx';
import { Failure, useTask } from '../components/task.tsx';
import { texts } from '../texts.ts';

interface SupersededProps {
  readonly items: readonly AccountItem[];
  readonly onEnd: () => Promise<void>;
  readonly onKeep: () => void;
}

export function Superseded({ items, onEnd, onKeep }: SupersededProps) {
  const task = useTask();
  const strings = texts.superseded;
  return (
    <Page title={strings.title} lead={strings.lead(items.map(texts.item))} icon="alert">
      <Failure error={task.error} />
      {task.busy ? (
        <Busy text={texts.protect.working} />
      ) : (
        <Actions>
          <Button onClick={() => task.run(onEnd)}>{strings.end}</Button>
          <Button onClick={onKeep}>{strings.keep}</Button>
        </Actions>
      )}
    </Page>
  );
}
