using System.Net;
using System.Net.Sockets;

namespace Loom.Platform.Tls;

/// <summary>
/// Limits the number of connections that have not finished their handshake, so that a flood of them cannot lock out
/// real callers.
/// </summary>
/// <remarks>
/// When a new connection exceeds the limit, the address with the most unfinished handshakes loses its oldest one. A
/// real handshake takes milliseconds, so an address that holds many is misbehaving, and a flood from one machine evicts
/// only its own connections.
/// </remarks>
internal sealed class UnfinishedHandshakes<T>(int most)
    where T : class
{
    // The connections of each network (see NetworkOf), in the order of their arrival.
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

    /// <summary>Adds a new connection, and returns the node by which <see cref="Remove"/> finds it.</summary>
    /// <param name="connection">The connection that has just been accepted.</param>
    /// <param name="from">Its remote address, or null if that is not known.</param>
    /// <param name="evicted">The connection that the caller must close to stay within the limit, or null.</param>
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

    /// <summary>
    /// Removes a connection that has finished its handshake or has ended. Returns false if it was already evicted or
    /// removed.
    /// </summary>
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

    /// <summary>
    /// Removes and returns the oldest connection of a network, which the caller must close. Returns null if that
    /// network has none.
    /// </summary>
    public T? Evict(IPAddress network)
    {
        lock (sources)
        {
            return sources.TryGetValue(network, out LinkedList<Entry>? source) ? Take(source.First!) : null;
        }
    }

    /// <summary>Returns all unfinished connections, the oldest first.</summary>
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
    /// Returns the address that stands for one machine. That is the whole of an IPv4 address, but only the first half
    /// of an IPv6 address, because a machine chooses the second half itself.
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

    /// <summary>
    /// Returns the connections of the network that has the most. In a tie, the network with the oldest connection is
    /// chosen.
    /// </summary>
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

    /// <summary>An unfinished connection, its network, and its number in the order of arrival.</summary>
    internal sealed record Entry(T Connection, IPAddress From, long Number);
}
