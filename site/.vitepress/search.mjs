// How VitePress's search splits words and ranks pages. VitePress sends these functions to the browser as text, so each must stand alone.

export const search = {
  provider: "local",
  options: {
    detailedView: true,
    miniSearch: {
      options: {
        // A name such as `--keep-answers`, `keepAnswers` or `MK_LOG_DAMAGED` is found as a whole, and by each of its words.
        tokenize: (text) =>
          (text.match(/--\w[\w-]*|\w+/g) ?? []).flatMap((name) => [
            ...new Set([name, ...name.split(/[-_]+|(?<=[a-z])(?=[A-Z])/)]),
          ]),
        processTerm(word) {
          if (/^(?:an?|the|to|how|do|i)?$/i.test(word)) return null;
          // Endings do not count, so "rename fields" finds "Renaming a field".
          const stem = word.toLowerCase().replace(/(?<=^[a-z]{4,})(?:ing|e[sd]?|(?<!s)s)$/, "");
          // A name from code gets a second term, which begins with "=", so that no ordinary word matches it.
          return /_|[a-z][A-Z]/.test(word) ? [stem, `=${word.toLowerCase()}`] : stem;
        },
      },
      searchOptions: {
        tokenize: (query) => query.match(/--\w[\w-]*|\w+/g) ?? [],
        combineWith: "AND",
        fuzzy: (term) => (/^[a-z]{6,}$/.test(term) ? 1 : false),
        boost: { title: 6, text: 1, titles: 1 },
        boostDocument(address, term, { title }) {
          // Whoever types an option, an error code or a name such as `startNode` wants the place that defines it.
          if (term.startsWith("--")) return address.includes("/docs/reference/commands.") ? 10 : 1;
          if (term === `=${title.toLowerCase().replace(/\W/g, "")}`) return 10;
          if (
            /\/(?:docs\/(?:internals|benchmarks|paper)|bench)\/|\/(?:ARCHITECTURE|CONTRIBUTING|CHANGELOG)\./.test(
              address,
            )
          )
            return 0.3;
          if (/\/docs\/(?:reference|errors)\/|\/api\/maceken\//.test(address)) return 0.4;
          return address.includes("/docs/guide/") ? 3 : 1.5;
        },
      },
    },
  },
};
