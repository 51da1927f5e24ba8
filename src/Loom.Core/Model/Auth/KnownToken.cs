namespace Loom.Core.Model;

/// <summary>
/// What every member learns from the log about a login token that was issued. Neither the log nor this record holds the
/// token itself. Members know only a digest of it.
/// </summary>
/// <param name="User">The user who has logged in.</param>
/// <param name="Revision">The auth revision at which the password was right.</param>
/// <param name="Index">The index of the login's log entry. It is part of the token's text, so that a member that has
/// not applied the entry yet knows that it must wait.</param>
internal sealed record KnownToken(string User, long Revision, long Index);
