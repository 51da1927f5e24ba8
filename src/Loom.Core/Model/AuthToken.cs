namespace Loom.Administration;

/// <summary>What a user gets for his password.</summary>
/// <param name="Revision">The store's revision then.</param>
/// <param name="Text">To be shown with each call; keep it as you keep a password.</param>
public sealed record AuthToken(Revision Revision, string Text)
{
    /// <summary>Without the token: it must not get into a log.</summary>
    public override string ToString() => $"AuthToken {{ Revision = {Revision} }}";
}
