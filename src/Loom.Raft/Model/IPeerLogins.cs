namespace Loom.Raft.Model;

/// <summary>Whether the replicated state demands a login of its callers.</summary>
internal enum LoginNeed
{
    /// <summary>Any caller may do everything.</summary>
    None,

    /// <summary>Authentication is enabled.</summary>
    Required,

    /// <summary>The replica has not loaded or received its state yet.</summary>
    Unknown,
}

/// <summary>The result of checking an observer's login.</summary>
internal enum LoginResult
{
    Accepted,

    /// <summary>The name or the password is wrong, or the user may not read and write all keys.</summary>
    Rejected,

    /// <summary>The password was not checked now. The observer must try again.</summary>
    Deferred,
}

/// <summary>The name and the password with which an observer logs in. It is no record, so that no log prints it.</summary>
internal sealed class PeerLogin(string user, string password)
{
    public string User => user;

    public string Password => password;
}

/// <summary>
/// Applies the state machine's users to a peer port that checks no certificates (rule N9). Any thread may call it.
/// </summary>
internal interface IPeerLogins
{
    LoginNeed Need { get; }

    /// <summary>An object that is replaced whenever the users change. It is cheap to read.</summary>
    object Users { get; }

    /// <summary>Checks a login. This may block for as long as a password takes to hash.</summary>
    /// <param name="login">The caller's name and password.</param>
    /// <param name="address">The caller's address, by which wrong passwords are slowed down.</param>
    LoginResult Check(PeerLogin login, string address);

    /// <summary>Returns whether a login that <see cref="Check"/> has accepted is still valid. It never blocks.</summary>
    bool IsStillValid(PeerLogin login);
}
