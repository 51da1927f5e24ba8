using Loom.Raft.Model;
using Loom.Raft.Transport;

namespace Loom.Raft.Observers;

/// <summary>Demands a login of an observer without a certificate, while authentication is enabled (rule N9).</summary>
internal static class ObserverLogin
{
    private const string Fix =
        "Give the observer the name and the password of a user with the role root (LoomOptions.User and Password, or --observer-user and --observer-password), or a peer certificate";

    /// <summary>Returns why the observer may not connect, or null if it may. It blocks while a password is hashed.</summary>
    public static (HelloVerdict Verdict, string Reason)? Refusal(PeerHello theirs, IPeerLogins? logins)
    {
        LoginNeed need = NeedOf(theirs, logins);
        if (need == LoginNeed.None)
        {
            return null;
        }

        if (need == LoginNeed.Unknown)
        {
            return (HelloVerdict.Unavailable, "it has not loaded its data yet");
        }

        if (theirs.Login is not { } login)
        {
            return (HelloVerdict.Unauthenticated, $"authentication is enabled, and the observer has no login. {Fix}");
        }

        return logins!.Check(login, theirs.RemoteAddress) switch
        {
            LoginResult.Accepted => null,
            LoginResult.Deferred => (HelloVerdict.Unavailable, "it gets too many logins or wrong passwords now"),
            _ => (
                HelloVerdict.Unauthenticated,
                $"the observer's user or password is wrong, or that user lacks the role root. {Fix}"
            ),
        };
    }

    /// <summary>Returns whether a connected observer may stay after a change of the users. It never blocks.</summary>
    public static bool MayStay(PeerHello theirs, IPeerLogins? logins) =>
        NeedOf(theirs, logins) == LoginNeed.None || (theirs.Login is { } login && logins!.IsStillValid(login));

    private static LoginNeed NeedOf(PeerHello theirs, IPeerLogins? logins) =>
        theirs.IsCertified || logins is null ? LoginNeed.None : logins.Need;
}
