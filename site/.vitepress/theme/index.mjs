// The default theme of VitePress, with our front page and colours.
import theme from "vitepress/theme";
import FrontPage from "./FrontPage.vue";
import "./site.css";

export default {
  extends: theme,
  enhanceApp: ({ app }) => void app.component("FrontPage", FrontPage),
};
