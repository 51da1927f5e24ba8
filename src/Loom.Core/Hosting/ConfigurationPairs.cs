using System.Text;
using Loom.Core.Model;

namespace Loom.Core.Hosting;

/// <summary>
/// Holds the store's keys and values under a prefix, and turns them into configuration settings. It is not thread-safe.
/// </summary>
/// <param name="options">The options, which have the prefix and the separator.</param>
internal sealed class ConfigurationPairs(LoomConfigurationOptions options)
{
    // The values by the store's keys, in key order. Several of those keys may be one key of the configuration. The last
    // of them counts, and when that is deleted, the one before it.
    private SortedDictionary<string, string> values = new(StringComparer.Ordinal);

    /// <summary>Replaces all keys and values. A key whose new value is no text keeps its last value.</summary>
    /// <returns>The error of the first key or value that is no text, or null.</returns>
    public LoomException? Replace(IReadOnlyList<KeyValue> pairs)
    {
        SortedDictionary<string, string> before = values;
        values = new SortedDictionary<string, string>(StringComparer.Ordinal);
        LoomException? exception = null;
        foreach (KeyValue pair in pairs)
        {
            LoomException? wrong = Put(pair);
            exception ??= wrong;
            if (wrong is not null && TryText(pair.Key) is { } key && before.TryGetValue(key, out string? last))
            {
                values[key] = last;
            }
        }

        return exception;
    }

    /// <summary>
    /// Applies the put or the delete of one key to the configuration. A put whose key or value is not valid text
    /// changes nothing.
    /// </summary>
    /// <returns>The error of such a put, or null.</returns>
    public LoomException? Take(WatchEvent change)
    {
        switch (change.Kind)
        {
            case WatchEventKind.Put:
                return Put(change.KeyValue);
            case WatchEventKind.Delete:
                if (TryText(change.KeyValue.Key) is { } key)
                {
                    values.Remove(key);
                }

                return null;
            default:
                throw new ArgumentOutOfRangeException(nameof(change));
        }
    }

    public Dictionary<string, string?> ToData()
    {
        Dictionary<string, string?> data = new(StringComparer.OrdinalIgnoreCase);
        foreach ((string key, string value) in values)
        {
            string name = key[options.Prefix.Length..].Replace(options.Separator, ':');
            if (name.Length > 0)
            {
                data[name] = value;
            }
        }

        return data;
    }

    private LoomException? Put(KeyValue pair)
    {
        if (TryText(pair.Key) is not { } key)
        {
            return Error(
                $"a key under {options.Prefix} (in hexadecimal digits {Convert.ToHexStringLower(pair.Key.Span)}) is no UTF-8 text"
            );
        }

        if (TryText(pair.Value) is not { } value)
        {
            return Error(
                $"the value of {key} ({pair.Value.Length} bytes, revision {pair.ModRevision}) is no UTF-8 text"
            );
        }

        values[key] = value;
        return null;
    }

    private LoomException Error(string what) =>
        new(
            LoomErrorCode.InvalidConfiguration,
            $"{what}, so it cannot be configuration. Put text there, delete it, or keep binary values under another prefix than {options.Prefix}."
        );

    private static string? TryText(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            return Bytes.Strict.GetString(bytes.Span);
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }
}
