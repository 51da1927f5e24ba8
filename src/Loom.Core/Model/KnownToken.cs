namespace Loom.Store.Model;

/// <summary>
/// A token that was given, as every member learns of it from the log. The token itself is in neither: only a digest of
/// it.
/// </summary>
/// <param name="User">Whom it stands for.</param>
/// <param name="Revision">The auth revision at which the password was right.</param>
/// <param name="Index">The log index of the entry: a part of the token's text, so that a member that has not applied it
/// yet knows to wait.</param>
internal sealed record KnownToken(string User, long Revision, long Index);
