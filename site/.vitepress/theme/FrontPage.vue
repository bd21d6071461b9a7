<!-- The front page. Its introduction and its sample come from the README: see frontPage in build.mjs. -->
<script setup>
import { useData, withBase } from "vitepress";
import { VPButton } from "vitepress/theme";

const { frontmatter } = useData();
const demo = "The demo's page: the stock's process has been killed, and three orders wait for it to come back";
const topics = [
  ["Workflows", "guide/await", "Write a workflow as an async method. It continues at its last await after a restart."],
  ["Multi-tenant apps", "guide/kinds", "Give each customer or order its own service, with sorted and paged lists."],
  ["Live pages", "guide/live-pages", "Keep a web page up to date with the state of your services."],
  ["AI agents", "guide/agents", "Stream a model's answer, run tools, and wait for approvals."],
  ["Tests with crashes", "guide/testing", "Crash nodes in a test, and let hours of virtual time pass in milliseconds."],
  ["Apps that compose", "concepts", "Call the app of another team exactly once. Each app recovers by itself."],
  ["A model checker", "guide/checking", "Find races by running your real classes in every order."],
  ["A library of services", "guide/services/README", "Build on overlays, a hash table, broadcast, sagas and two-phase commit."],
  ["Guarantees and limits", "guarantees", "Read what is promised, under which conditions, and what is not."],
];
</script>

<template>
  <main class="front">
    <div class="first-screen">
      <div>
        <h1>Services that survive <code>kill&nbsp;-9</code></h1>
        <p class="introduction">
          <component :is="at % 2 ? 'code' : 'span'" v-for="(text, at) in frontmatter.introduction.split('`')">{{ text }}</component>
        </p>
        <p class="actions">
          <VPButton text="Get started" href="/README.html" />
          <VPButton text="Tutorial" href="/docs/learn/1-a-service.html" theme="alt" />
          <VPButton text="When to use it" href="/docs/guide/when-to-use.html" theme="alt" />
        </p>
        <figure>
          <img class="light-only" src="../../../docs/demo.webp" :alt="demo" width="784" height="572" />
          <img class="dark-only" src="./demo-dark.webp" :alt="demo" width="784" height="572" />
          <figcaption><code>npm run dev</code>: the stock was killed. Orders wait for it, then run once.</figcaption>
        </figure>
      </div>
      <Content class="vp-doc sample" />
    </div>
    <div class="topics">
      <a v-for="[title, page, text] in topics" :href="withBase(`/docs/${page}.html`)">
        <h2>{{ title }}</h2>
        <p>{{ text }}</p>
      </a>
    </div>
  </main>
</template>

<style scoped>
.front { max-width: 1280px; margin: 0 auto; padding: 16px 24px 80px; }
.first-screen { display: grid; grid-template-columns: minmax(0, 1fr); gap: 24px 40px; max-width: 640px; margin: 0 auto; }
h1 { font-size: 36px; font-weight: 700; line-height: 1.15; letter-spacing: -0.03em; }
h1 code { color: var(--vp-c-brand-1); font: inherit; }
code { font-size: 0.9em; color: var(--vp-c-text-1); white-space: nowrap; }
.introduction { margin-top: 14px; line-height: 1.55; color: var(--vp-c-text-2); }
.actions { display: flex; flex-wrap: wrap; gap: 10px; margin: 20px 0 24px; }
img { width: 100%; height: auto; border: 1px solid var(--vp-c-divider); border-radius: 12px; box-shadow: var(--vp-shadow-2); }
html.dark .light-only, html:not(.dark) .dark-only { display: none; }
figcaption { margin-top: 8px; font-size: 13px; line-height: 1.5; color: var(--vp-c-text-2); }
.sample { --vp-code-font-size: 12.5px; --vp-code-line-height: 1.38; }
.sample :deep(div[class*="language-"]) { margin: 0; border-radius: 12px; }
.topics { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(100%, 320px), 1fr)); gap: 16px; margin-top: 56px; }
.topics a { padding: 20px 24px; border: 1px solid var(--vp-c-divider); border-radius: 12px; }
.topics a:hover { border-color: var(--vp-c-brand-1); }
.topics h2 { font-size: 16px; font-weight: 600; }
.topics p { margin-top: 6px; font-size: 14px; color: var(--vp-c-text-2); }

@media (min-width: 1200px) {
  .front { padding-inline: 32px; }
  .first-screen { grid-template-columns: minmax(0, 1fr) 630px; align-items: center; max-width: none; }
  .sample :deep(pre) { max-height: 704px; }
}
</style>
