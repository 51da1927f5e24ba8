namespace Loom.Administration;

/// <summary>
/// The proof of a login, from <see cref="ILoomAuth.AuthenticateAsync(string, string, CancellationToken)"/>.
/// </summary>
public sealed record AuthToken
{
    /// <summary>The revision of the store at the time of the call.</summary>
    public required Revision Revision { get; init; }

    /// <summary>The token itself, for <see cref="LoomIdentity.FromToken"/>. Keep it as secret as a password.</summary>
    public required string Text { get; init; }

    /// <summary>Describes the login without <see cref="Text"/>, so that the token cannot get into a log.</summary>
    public override string ToString() => $"AuthToken {{ Revision = {Revision} }}";
}
