namespace Loom.Jobs;

/// <summary>Any client may have written a kind or an id, and it is shown in a log or on an operator's terminal.</summary>
internal static class PrintableName
{
    private const int MaxLength = 200;

    /// <summary>Returns the start of a name, with a question mark for each control character.</summary>
    public static string Printable(string name) =>
        string.Concat(name.Take(MaxLength).Select(one => char.IsControl(one) ? '?' : one));
}
