// Links that the pages do not have on the disk: from the list of public names to what their docstrings say, and from error codes in docstrings to the pages
// of these codes.
import { PageEvent } from "typedoc";

/** `documents`: the site's pages by path. `listOfNames`: the path of that list. */
export function addLinks(app, documents, listOfNames) {
  app.renderer.on(PageEvent.END, (page) => {
    const linkTo = (target, text) => `<a href="${app.renderer.router.relativeUrl(page.model, target)}">${text}</a>`;
    if (page.model === documents.get(listOfNames)) page.contents = withNames(page, linkTo);
    else if (!page.model.isDocument()) page.contents = withCodes(page.contents, documents, linkTo);
    // Until its script has run, TypeDoc takes a heading called `app` for its own object.
    page.contents = page.contents.replace("window.app?app.showPage()", "window.app?.showPage?app.showPage()");
    // Narrow tables can break a code at each of its parts.
    page.contents = page.contents.replace(/>MK_[A-Z_]+(?=<\/a>)/g, (code) => code.replaceAll("_", "_<wbr/>"));
  });
}

function withNames({ contents, project }, linkTo) {
  let names = [];
  return contents.replace(/<h2[^>]*>([\w/]+)<|<td><code>(\w+)<\/code>/g, (all, entry, name) => {
    if (entry !== undefined) names = project.children.find((module) => module.name === entry)?.children ?? [];
    const found = names.find((each) => each.name === name);
    return found === undefined ? all : `<td>${linkTo(found, `<code>${name}</code>`)}`;
  });
}

function withCodes(contents, documents, linkTo) {
  return contents.replace(/<(a|pre)\b[^]*?<\/\1>|\bMK_[A-Z_]+\b/g, (found) => {
    const target = documents.get(`docs/errors/${found}.md`);
    return target === undefined ? found : linkTo(target, found);
  });
}
