/** VitePress's default theme, with diagrams. */
import DefaultTheme from 'vitepress/theme';
import { MermaidDiagram } from './diagram.mjs';
import './style.css';

export default {
  extends: DefaultTheme,
  enhanceApp: ({ app }) => void app.component('MermaidDiagram', MermaidDiagram),
};
