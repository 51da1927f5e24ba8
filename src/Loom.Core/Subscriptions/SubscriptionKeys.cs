using Loom.Core.Model;

namespace Loom.Core.Subscriptions;

/// <summary>
/// Where the store keeps a subscription. All lie under one root, so that a replica finds them before it compacts, and a
/// subscriber needs no right to write its map.
/// <code>
/// loom/subscriptions/MAP/NAME/.leader/LEASE    one key for each process that can run it
/// loom/subscriptions/MAP/NAME/.state           SubscriptionState as JSON
/// </code>
/// </summary>
internal sealed class SubscriptionKeys
{
    public const string Root = Backlog.Prefix + "subscriptions/";
    public const string StateSuffix = "/.state";
    public const string ElectionSuffix = "/.leader";

    public SubscriptionKeys(string map, string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (name.Contains('/', StringComparison.Ordinal) || $"{map}/{name}".Contains("/.", StringComparison.Ordinal))
        {
            throw new ArgumentException(
                $"The map '{map}' cannot have a subscription '{name}'. Use a name without a slash, such as 'sql'. Neither it nor a part of the map's name may begin with a point.",
                nameof(name)
            );
        }

        Map = map;
        Name = name;
    }

    public string Map { get; }

    public string Name { get; }

    /// <summary>
    /// The prefix of all keys of this subscription. It matches no key of a subscription whose map has a longer name.
    /// </summary>
    public string Prefix => $"{Root}{Map}/{Name}/.";

    public string Election => $"{Root}{Map}/{Name}{ElectionSuffix}";

    public byte[] State => Model.Bytes.Strict.GetBytes($"{Root}{Map}/{Name}{StateSuffix}");

    public override string ToString() => $"{Map}/{Name}";
}
