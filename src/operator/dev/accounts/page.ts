/** The sign-in page of the development account service. It needs no script. */

const STYLE = `:root{color-scheme:light dark;font:1rem/1.6 system-ui,sans-serif}
body{margin:0;min-height:100vh;display:grid;place-items:center;background:light-dark(#f6f5f2,#141619);color:light-dark(#1b1d21,#eceae6)}
main{width:min(100% - 2rem,24rem);display:grid;gap:1rem}
h1{margin:0;font-size:1.5rem;line-height:1.25}p{margin:0}label{display:grid;gap:.5rem;font-weight:600}
input,button{box-sizing:border-box;width:100%;min-height:2.75rem;padding:.5rem .75rem;border:1px solid #80848c;border-radius:.625rem;font:inherit}
form{display:grid;gap:1rem}button{border:0;font-weight:600;cursor:pointer;background:light-dark(#0a5a69,#86cfdd);color:light-dark(#fff,#08262c)}`;

const ESCAPES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };
const escaped = (text: string): string => text.replace(/[&<>"]/g, (one) => ESCAPES[one] ?? one);

/** @param input the query that the form sends back, or what is wrong with it */
export function signInPage(
  input: { readonly query: URLSearchParams } | { readonly problem: string },
): string {
  const body =
    'problem' in input
      ? `<h1>This page cannot sign in here</h1><p>${escaped(input.problem)}</p>`
      : `<h1>Sign in</h1><p>This account service is for development. It believes any name.</p>
<form action="authorize">${[...input.query]
          .filter(([name]) => name !== 'user')
          .map(([name, value]) => `<input type="hidden" name="${escaped(name)}" value="${escaped(value)}">`)
          .join('')}
<label>Your name <input name="user" required maxlength="64" autocomplete="username" autofocus></label>
<button>Sign in</button></form>`;
  return `<!doctype html><html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width,initial-scale=1">
<title>Sign in</title><style>${STYLE}</style></head><body><main>${body}</main></body></html>`;
}
