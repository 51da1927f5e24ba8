// DocFX requires each word of a search by putting "+" before it, but leaves common words such as "to" and "at" out of
// its index. So "time to live" would find nothing. Without the signs, the pages with the most matches come first.
function makeSearchWordsOptional() {
  const post = Worker.prototype.postMessage;
  Worker.prototype.postMessage = function (message) {
    const isSearch = typeof message?.q === "string";
    post.call(this, isSearch ? { q: message.q.replace(/[+:~^-]/g, " ") } : message);
  };
}

export default { start: makeSearchWordsOptional };
