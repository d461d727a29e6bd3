/** Moves the account out of a retiring fleet, and asks whether to end the methods that only that fleet still has. */

import { useEffect, useState } from 'preact/hooks';
import type { AccountItem } from '#client';
import { useApp } from '../components/context.ts';
import { Button, Page } from '../components/page.tsx';
import { TaskActions, useTask } from '../components/task.tsx';
import { requireDone } from '../results.ts';
import { texts } from '../texts.ts';

interface MoveProps {
  /** The person has asked for the move already. Otherwise another change needs it. */
  readonly isAsked: boolean;
  readonly onDone: () => unknown;
}

export function Move({ isAsked, onDone }: MoveProps) {
  const { account } = useApp();
  const [superseded, setSuperseded] = useState<readonly AccountItem[]>();
  const task = useTask();
  const move = (endSuperseded: boolean) =>
    task.run(async () => {
      const { moved } = requireDone(await account.move({ endSuperseded }));
      if (!endSuperseded && moved?.superseded.length) setSuperseded(moved.superseded);
      else await onDone();
    });
  useEffect(() => void (isAsked && move(false)), []);
  const strings = texts.superseded;
  const { title, lead, action } = texts.change.move;
  return (
    <Page
      title={superseded ? strings.title : title}
      lead={superseded ? strings.lead(superseded.map(texts.item)) : isAsked ? lead : texts.mustMove}
      icon="alert"
    >
      <TaskActions task={task}>
        <Button kind={superseded && 'danger'} onClick={() => move(superseded !== undefined)}>
          {superseded ? strings.end : action}
        </Button>
        {superseded && <Button onClick={onDone}>{strings.keep}</Button>}
      </TaskActions>
    </Page>
  );
}
