using System.Security.Cryptography;
using System.Text;
using System.Xml;
using System.Xml.Linq;
using Loom.Core.Transactions;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.Logging;

#pragma warning disable RS0030 // IXmlRepository has synchronous members, and only those block.
namespace Loom.Extensions.DataProtection;

/// <summary>
/// Stores the key ring of Data Protection, with one key of the store for each XML element. The interface is
/// synchronous, so calls block their thread, for <c>LoomOptions.RequestTimeout</c> at most.
/// </summary>
internal sealed class StoreXmlRepository(ILoomStore store, string prefix, KeyRingPreload preload, ILogger log)
    : IDeletableXmlRepository
{
    public IReadOnlyCollection<XElement> GetAllElements() => [.. Read().Select(Parse)];

    public void StoreElement(XElement element, string friendlyName)
    {
        ArgumentNullException.ThrowIfNull(element);
        byte[] xml = Encoding.UTF8.GetBytes(element.ToString(SaveOptions.DisableFormatting));

        // Names need not be unique. With the hash in the key, no element replaces another, and storing the same element
        // twice leaves one copy.
        string key =
            $"{prefix}{Uri.EscapeDataString(friendlyName ?? "")}.{Convert.ToHexStringLower(SHA256.HashData(xml), 0, 16)}";
        PutAsync().GetAwaiter().GetResult();

        async Task PutAsync()
        {
            // Any call of Protect may create a key, which must stay even if that caller's transaction does not.
            TransactionReads.Enter(null);
            await store.PutAsync(Encoding.UTF8.GetBytes(key), xml).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Deletes the chosen elements in the requested order. It stops at the first error, because a revocation must not
    /// be deleted before the key that it revokes.
    /// </summary>
    public bool DeleteElements(Action<IReadOnlyCollection<IDeletableElement>> chooseElements)
    {
        ArgumentNullException.ThrowIfNull(chooseElements);
        Deletable[] elements = [.. Read().Select(pair => new Deletable(pair.Key, Parse(pair)))];
        chooseElements(elements);
        foreach (
            Deletable chosen in elements
                .Where(element => element.DeletionOrder is not null)
                .OrderBy(element => element.DeletionOrder)
        )
        {
            store.DeleteAsync(KeyRange.Single(chosen.Key)).GetAwaiter().GetResult();
        }

        return true;
    }

    /// <summary>
    /// Reads the key ring linearizably, because a server must see the key that another one has just made. Without a
    /// quorum it falls back to a local read: old keys are better than none, since users stay signed in. An empty local
    /// result is not trusted, because Data Protection would then make a new key.
    /// </summary>
    private IReadOnlyList<KeyValue> Read()
    {
        if (preload.TryTake() && !store.IsOpen)
        {
            throw new LoomException(
                LoomErrorCode.NotInitialized,
                "The key ring is not preloaded, because the store is not open yet. Nothing needs to be done: Data Protection reads the ring when it is first used."
            );
        }

        RangeQuery all = new(KeyRange.Prefix(prefix));
        try
        {
            return Read(all, ReadConsistency.Linearizable);
        }
        catch (LoomException exception)
            when (exception.Code
                    is LoomErrorCode.NoQuorum
                        or LoomErrorCode.DeadlineExceeded
                        or LoomErrorCode.LeaderChanged
            )
        {
            IReadOnlyList<KeyValue> local = Read(all, ReadConsistency.Local);
            if (local.Count == 0)
            {
                throw;
            }

            log.LogWarning(
                ExtensionEvents.KeysReadLocally,
                "The key ring is read from this replica, and may lack new keys and revocations: {Reason}",
                exception.Message
            );
            return local;
        }
    }

    private static XElement Parse(KeyValue pair)
    {
        try
        {
            return XElement.Parse(Encoding.UTF8.GetString(pair.Value.Span));
        }
        catch (XmlException exception)
        {
            // The element is not skipped, because it may be a damaged revocation.
            throw new InvalidDataException(
                $"The key {Encoding.UTF8.GetString(pair.Key.Span)} lies among the keys of Data Protection, and holds no XML. Delete it, or choose another prefix.",
                exception
            );
        }
    }

    private sealed record Deletable(ReadOnlyMemory<byte> Key, XElement Element) : IDeletableElement
    {
        public int? DeletionOrder { get; set; }
    }

    private IReadOnlyList<KeyValue> Read(RangeQuery query, ReadConsistency consistency) =>
        store.RangeAsync(query, consistency).AsTask().GetAwaiter().GetResult().KeyValues;
}
