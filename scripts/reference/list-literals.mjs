/**
 * A TypeDoc plugin that lists the values of a union of strings, such as the losses, each with its comment. The
 * Markdown plugin prints only the values.
 */

const isDocumentedUnionOfLiterals = (type) =>
  type?.type === 'union' && type.elementSummaries && type.types.every((member) => member.type === 'literal');

function listLiterals({ type, comment }) {
  comment.summary.push({ kind: 'text', text: '\n' });
  for (const [index, { value }] of type.types.entries()) {
    const heading = { kind: 'text', text: `\n* \`${value}\`: ` };
    comment.summary.push(heading, ...type.elementSummaries[index]);
  }
}

export function load(app) {
  app.converter.on('resolveEnd', ({ project }) => {
    for (const reflection of Object.values(project.reflections))
      if (reflection.comment && isDocumentedUnionOfLiterals(reflection.type)) listLiterals(reflection);
  });
}
