/** Draws a Mermaid diagram in the browser, and again when the reader switches between light and dark. */
import { useData, withBase } from 'vitepress';
import { h, onMounted, ref, watch } from 'vue';

let loading;
let drawings = 0;

function loadMermaid() {
  loading ??= new Promise((resolve, reject) => {
    const script = document.createElement('script');
    script.src = withBase('/mermaid.js');
    script.onload = () => resolve(globalThis.mermaid);
    script.onerror = () => {
      loading = undefined;
      reject(new Error('Mermaid did not load'));
    };
    document.head.append(script);
  });
  return loading;
}

export const MermaidDiagram = {
  props: { source: String },
  setup(props) {
    const { isDark } = useData();
    const source = decodeURIComponent(props.source);
    const svg = ref();

    async function draw() {
      const mermaid = await loadMermaid();
      mermaid.initialize({ startOnLoad: false, theme: isDark.value ? 'dark' : 'neutral' });
      drawings += 1;
      svg.value = (await mermaid.render(`diagram-${drawings}`, source)).svg;
    }

    onMounted(draw);
    watch(isDark, draw);
    // Without scripts, the reader still gets the diagram's text.
    return () =>
      h('div', { class: 'diagram' }, svg.value ? h('div', { innerHTML: svg.value }) : h('pre', source));
  },
};
