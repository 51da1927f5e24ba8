using System.Globalization;

namespace Loom.Server.Cli.Data;

/// <summary>The id of a lease in hexadecimal, as etcdctl has it.</summary>
internal static class LeaseText
{
    public static string Of(long id) => id.ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>No text is 0: no lease.</summary>
    public static long Parse(string? text) =>
        string.IsNullOrEmpty(text) ? 0
        : long.TryParse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out long id) ? id
        : throw CommandException.Usage(
            $"'{text}' is not a lease id in hexadecimal",
            "write the id as etcdctl shows it, e.g. 694d7a3b1c2d4e5f"
        );
}
