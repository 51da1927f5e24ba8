using Loom.Store.Model;

namespace Loom.Store.State;

/// <summary>Whether a token that was given is still good in a state.</summary>
internal static class TokenValidity
{
    /// <summary>
    /// It still stands for its user: who was not deleted, nor given another password, since. That follows from the
    /// state, whatever this member missed of the log, so a token never stands for another user of the same name.
    /// </summary>
    public static bool StandsIn(this KnownToken token, AuthState state) =>
        state.FindUser(token.User) is { } user
        && state.IsEnabled
        && token.Revision >= state.EnabledRevision
        && IsOfPassword(token, user);

    private static bool IsOfPassword(KnownToken token, AuthUser user) => token.Revision >= user.CredentialsRevision;
}
