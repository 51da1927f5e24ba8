namespace Loom.Administration;

/// <summary>Users, roles and tokens, with the checks of a password that only a replica can make.</summary>
public interface ILoomReplicaAuth : ILoomAuth
{
    /// <summary>
    /// Whether a password is right, without a token: for a server that makes tokens of its own, signed ones for
    /// instance. The auth revision in the response belongs into them (<see cref="LoomIdentity.FromUser(string, long)"/>).
    /// The parameters and errors are those of
    /// <see cref="ILoomAuth.AuthenticateAsync(string, string, string, CancellationToken)"/>.
    /// </summary>
    ValueTask<AuthStatus> CheckPasswordAsync(
        string user,
        string password,
        string origin,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// As <see cref="CheckPasswordAsync"/>, by what this replica has applied. It needs no quorum, so it accepts a password
    /// that was changed elsewhere meanwhile. An identity with the returned auth revision ends when this replica applies
    /// that change. So it never writes, and never reads a key, after the change.
    /// </summary>
    /// <exception cref="LoomException">As there. NotInitialized: this member has no data yet.</exception>
    ValueTask<AuthStatus> CheckPasswordLocallyAsync(
        string user,
        string password,
        string origin,
        CancellationToken cancellationToken
    );
}
