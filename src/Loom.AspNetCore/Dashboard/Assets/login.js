import { h, patch, note, field, form } from "./dom.js";
import { call, session } from "./api.js";

/** Shows the form, and returns when the user has logged in. */
export function login(parent, hadSession) {
  return new Promise((done) => {
    const outcome = h("div", { role: "alert" }, hadSession && note("warn", "Your login has ended. Log in again."));
    const submit = async ({ user, password }) => {
      patch(outcome, note("plain", "Logging in…"));
      try {
        session.begin(user, (await call("login", { user, password })).token);
        done();
      } catch (error) {
        // The users were turned off meanwhile.
        if (error.code === "LOOM1065") return done();
        patch(outcome, note("bad", error.status === 401 ? "The name or the password is wrong." : error.message));
      }
    };
    document.title = "Log in · Loom";
    parent.replaceChildren(
      form(
        "form.card.login",
        submit,
        h("h1", "Log in"),
        h("p.muted", "This store has users. You will see what your roles allow."),
        field("User", { name: "user", required: true, autocomplete: "username" }),
        field("Password", { name: "password", type: "password", autocomplete: "current-password" }),
        !isSecureContext && note("warn", "This connection has no TLS. Others on the network can read the password."),
        outcome,
        h("button.primary", "Log in"),
      ),
    );
    parent.querySelector("input").focus();
  });
}
