using System.Globalization;
using System.Text.RegularExpressions;

namespace Loom.S3;

/// <summary>
/// A parsed URL of the form <c>s3://BUCKET/KEY?NAME=VALUE&amp;…</c>. It holds no secret, so it may be shown. A text
/// that fails to parse may hold one, so no error quotes it. The key is taken as it is written, without unescaping, as
/// the AWS command line does.
/// </summary>
internal sealed partial record S3Url(string Bucket, string Key, string Query)
{
    public const string Scheme = "s3://";

    private const string Credentials =
        "Credentials do not belong into the URL: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use a profile or a role.";

    public string? Endpoint { get; private init; }

    public string? Region { get; private init; }

    /// <summary>
    /// Whether requests name the bucket in the path instead of the host name. If it is null, they do so only if there
    /// is an endpoint.
    /// </summary>
    public bool? PathStyle { get; private init; }

    /// <summary>The timeout for one request with its retries, and for each read of a download.</summary>
    public TimeSpan Timeout { get; private init; } = TimeSpan.FromMinutes(2);

    /// <summary>The timeout as the URL writes it, for errors.</summary>
    public string TimeoutText { get; private init; } = "2m";

    /// <summary>Parses an <c>s3://</c> URL with its parameters.</summary>
    /// <exception cref="FormatException">The text has another form, or holds credentials.</exception>
    public static S3Url Parse(string text)
    {
        if (Form().Match(text) is not { Success: true, Groups: var parts })
        {
            throw new FormatException(
                text.Contains('@', StringComparison.Ordinal)
                    ? Credentials
                    : "The URL must have the form s3://BUCKET/PREFIX, without an empty, . or .. part in the prefix."
            );
        }

        return parts["query"]
            .Value.TrimStart('?')
            .Split('&', StringSplitOptions.RemoveEmptyEntries)
            .Aggregate(new S3Url(parts["bucket"].Value, parts["key"].Value, parts["query"].Value), With);
    }

    public override string ToString() => $"{Scheme}{Bucket}/{Key}{Query}";

    private static S3Url With(S3Url url, string parameter) =>
        parameter.Split('=', 2) switch
        {
            ["endpoint", var value] => url with { Endpoint = EndpointOf(Uri.UnescapeDataString(value)) },
            ["region", var value] when RegionName().IsMatch(value) => url with { Region = value },
            ["path-style", var value] when bool.TryParse(value, out bool isOn) => url with { PathStyle = isOn },
            ["timeout", var value] when DurationOf(value) is { } timeout => url with
            {
                Timeout = timeout,
                TimeoutText = value,
            },
            _ => throw new FormatException(
                $"The URL takes only these parameters: endpoint=URL, region=NAME, path-style=true or false, and timeout=DURATION of at least 1s. {Credentials}"
            ),
        };

    /// <summary>
    /// Reads a duration such as 90s or 1m30s. Returns null for other text, and for less than 1 s or more than a timer
    /// takes.
    /// </summary>
    private static TimeSpan? DurationOf(string text)
    {
        GroupCollection parts = Duration().Match(text).Groups;
        double milliseconds = 0;
        foreach ((Capture number, Capture unit) in parts["number"].Captures.Zip(parts["unit"].Captures))
        {
            int factor = unit.Value switch
            {
                "ms" => 1,
                "s" => 1000,
                "m" => 60_000,
                "h" => 3_600_000,
                _ => 86_400_000,
            };
            milliseconds += double.Parse(number.Value, CultureInfo.InvariantCulture) * factor;
        }

        return milliseconds is >= 1000 and <= int.MaxValue ? TimeSpan.FromMilliseconds(milliseconds) : null;
    }

    [GeneratedRegex(@"^((?<number>[0-9]+(\.[0-9]+)?)(?<unit>ms|s|m|h|d))+\z")]
    private static partial Regex Duration();

    private static string EndpointOf(string text) =>
        text.Contains('@', StringComparison.Ordinal) ? throw new FormatException(Credentials)
        : Uri.TryCreate(text, UriKind.Absolute, out Uri? uri)
        && uri is { Scheme: "http" or "https", Query: "", Fragment: "" }
            ? text
        : throw new FormatException(
            "The endpoint in the URL must have the form https://HOST:PORT or http://HOST:PORT."
        );

    [GeneratedRegex(
        @"^s3://(?<bucket>[A-Za-z0-9][A-Za-z0-9._-]*)(/(?<key>((?!\.\.?(/|\?|\z))[^/?\p{Cc}]+(/|(?=\?|\z)))*))?(?<query>\?.*)?\z"
    )]
    private static partial Regex Form();

    [GeneratedRegex(@"^[A-Za-z0-9-]+\z")]
    private static partial Regex RegionName();
}
