using System.Globalization;

namespace Loom.Server.Cli.Data;

/// <summary>Formats and parses the id of a lease, which is hexadecimal as in etcdctl.</summary>
internal static class LeaseText
{
    public static string Of(long id) => id.ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>Parses a lease id. A null or empty text gives 0, which means no lease.</summary>
    public static long Parse(string? text) =>
        string.IsNullOrEmpty(text) ? 0
        : long.TryParse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out long id) ? id
        : throw CommandException.Usage(
            $"'{text}' is not a lease id in hexadecimal",
            "write the id as etcdctl shows it, e.g. 694d7a3b1c2d4e5f"
        );
}
