/** The script of a first fleet stays short enough for people, and fits its parameters. */
import { expect, it } from 'vitest';
import { firstFleetKind } from '../../../src/operator/ceremony/plans/first-fleet.ts';
import { warningsOf } from '../../../src/operator/ceremony/plans/kind.ts';
import { exampleOf } from '../../../src/operator/ceremony/plans/templates.ts';
import { renderHtml } from '../../../src/operator/ceremony/script/html.ts';
import { renderMarkdown } from '../../../src/operator/ceremony/script/markdown.ts';
import { buildScript } from '../../../src/operator/ceremony/script/script.ts';

function script(changes: object, nodes = 3) {
  const template = firstFleetKind.attended?.template?.({ nodes, softhsm: true, nowMs: 0 });
  const example = exampleOf(template) as { nodes: object[] };
  const spread = example.nodes.map((node, i) => ({ ...node, region: `r${i}`, operator: `o${i}` }));
  const parameters = { ...example, nodes: spread, ...changes };
  return buildScript(firstFleetKind.plan(parameters), warningsOf(firstFleetKind, parameters));
}

it.each([3, 5, 7])(
  'the printed ceremony script for %i nodes has eleven checks, each with its own page and checkbox',
  (nodes) => {
    const pages = script({}, nodes).map((page) => renderMarkdown([page]));
    expect(pages.map((page) => page.split('- [ ]').length - 1)).toEqual([0, ...Array(11).fill(1), 0]);
    // No page hides several statements. Only the one about an HSM repeats.
    for (const page of pages)
      expect(new Set(page.replace(/node-\d/g, 'node').match(/(?<=\n\n)> .*/g)).size).toBeLessThan(2);
  },
);

it('observers are asked to confirm that there is no network only in an offline ceremony', () => {
  expect(renderHtml(script({}))).toContain('is on no network');
  expect(renderHtml(script({ network: 'the network of the HSMs' }))).toContain(
    'is connected to the network of the HSMs, and to no other',
  );
});

it('the printed ceremony script warns if every custodian is needed', () => {
  expect(renderHtml(script({}))).not.toContain('Before you begin');
  expect(
    renderHtml(script({ custody: { threshold: 2, custodians: [{ name: 'Eve' }, { name: 'Fay' }] } })),
  ).toContain('Before you begin');
});

it("a person's name cannot hide pages of the printed script", () => {
  expect(renderHtml(script({ ceremony: '<!--' }))).not.toContain('<!--');
});
