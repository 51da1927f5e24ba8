using Loom.Core.Model;

namespace Loom.Store.State;

/// <summary>Decides whether a token is still valid under given users and roles.</summary>
internal static class TokenValidity
{
    /// <summary>
    /// Returns whether a token still stands for its user: since it was issued, the user was not deleted or given a new
    /// password, and authentication has stayed enabled. That follows from the state, whatever this member has missed of
    /// the log. So a token never stands for a later user of the same name.
    /// </summary>
    public static bool StandsIn(this KnownToken token, AuthState state) =>
        state.FindUser(token.User) is { } user
        && state.IsEnabled
        && token.Revision >= state.EnabledRevision
        && IsOfPassword(token, user);

    private static bool IsOfPassword(KnownToken token, AuthUser user) => token.Revision >= user.CredentialsRevision;
}
