using System.Net;
using System.Net.Sockets;

namespace Loom.Platform.Tls;

/// <summary>
/// Connections that have not finished their handshake: so many and no more. When one too many comes, the address that
/// holds most of them loses its oldest. An honest handshake takes milliseconds, so an address that holds many of them
/// is not honest, and a flood from one machine pushes out only itself.
/// </summary>
internal sealed class UnfinishedHandshakes<T>(int most)
    where T : class
{
    // By network, each in the order in which they came.
    private readonly Dictionary<IPAddress, LinkedList<Entry>> sources = [];
    private int count;
    private long added;

    public int Count
    {
        get
        {
            lock (sources)
            {
                return count;
            }
        }
    }

    /// <param name="connection">What has come.</param>
    /// <param name="from">Where from; null: not known.</param>
    /// <param name="evicted">What has to be closed for it, or null.</param>
    public LinkedListNode<Entry> Add(T connection, IPAddress? from, out T? evicted)
    {
        IPAddress network = NetworkOf(from);
        lock (sources)
        {
            if (!sources.TryGetValue(network, out LinkedList<Entry>? source))
            {
                sources.Add(network, source = new LinkedList<Entry>());
            }
            LinkedListNode<Entry> node = source.AddLast(new Entry(connection, network, ++added));
            evicted = ++count > most ? Take(Busiest().First!) : null;
            return node;
        }
    }

    /// <summary>Its handshake is done, or it is gone. False: it was evicted, or removed before.</summary>
    public bool Remove(LinkedListNode<Entry> node)
    {
        lock (sources)
        {
            if (node.List is null)
            {
                return false;
            }
            _ = Take(node);
            return true;
        }
    }

    /// <summary>Takes out the oldest of one network, which has to be closed; null: it has none here.</summary>
    public T? Evict(IPAddress network)
    {
        lock (sources)
        {
            return sources.TryGetValue(network, out LinkedList<Entry>? source) ? Take(source.First!) : null;
        }
    }

    /// <summary>All that there are, oldest first.</summary>
    public T[] ToArray()
    {
        lock (sources)
        {
            return
            [
                .. sources
                    .Values.SelectMany(source => source)
                    .OrderBy(entry => entry.Number)
                    .Select(entry => entry.Connection),
            ];
        }
    }

    /// <summary>
    /// What counts as one machine: an IPv4 address, or the first half of an IPv6 address, since a machine chooses the
    /// other half itself.
    /// </summary>
    public static IPAddress NetworkOf(IPAddress? address)
    {
        if (address is null)
        {
            return IPAddress.None;
        }
        if (address.IsIPv4MappedToIPv6)
        {
            return address.MapToIPv4();
        }
        if (address.AddressFamily != AddressFamily.InterNetworkV6)
        {
            return address;
        }
        byte[] bytes = address.GetAddressBytes();
        Array.Clear(bytes, 8, 8);
        return new IPAddress(bytes);
    }

    /// <summary>The network with most of them; of two that have as many, the one whose oldest came first.</summary>
    private LinkedList<Entry> Busiest() => sources.Values.MaxBy(source => (source.Count, -source.First!.Value.Number))!;

    private T Take(LinkedListNode<Entry> node)
    {
        LinkedList<Entry> source = node.List!;
        source.Remove(node);
        count--;
        if (source.Count == 0)
        {
            _ = sources.Remove(node.Value.From);
        }
        return node.Value.Connection;
    }

    /// <summary>One of them, its network, and its place in the order in which they came.</summary>
    internal sealed record Entry(T Connection, IPAddress From, long Number);
}
