using System.Security.Cryptography.X509Certificates;
using static Loom.Server.Certificates.CertificateFiles;

namespace Loom.Server.Certificates;

/// <summary>
/// The folder of <c>loom certs</c>: two CAs with their keys, and a folder for each member and client.
/// <code>
/// ca.crt  ca.key  peer-ca.crt  peer-ca.key
/// east1/  ca.crt  server.crt  server.key  peer-ca.crt  peer.crt  peer.key
/// root/   ca.crt  client.crt  client.key
/// </code>
/// A renewal keeps the key, so it is one rename of a file. Only <see cref="AuthorityRotation"/> replaces keys.
/// </summary>
internal sealed class AuthorityFolder : IDisposable
{
    /// <summary>How much longer a CA is valid than the first certificates that it signs.</summary>
    public static readonly TimeSpan AuthorityMargin = TimeSpan.FromDays(3650);

    private static readonly string[] Loopback = ["localhost", "127.0.0.1", "::1"];

    private readonly string path;
    private readonly Dictionary<string, Issuer> issuers = [];

    /// <summary>Opens an existing folder. The key of a CA is read only when that CA first signs.</summary>
    public AuthorityFolder(string path) => this.path = path;

    /// <summary>The names of the members and clients.</summary>
    public IReadOnlyList<string> Names =>
        [
            .. Directory
                .EnumerateDirectories(path)
                .Select(folder => Path.GetFileName(folder))
                .Where(name => name[0] != '.' && PairsOf(name).Any())
                .Order(StringComparer.Ordinal),
        ];

    /// <summary>
    /// Creates the folder with two new CAs and the certificates of all holders. If that fails, nothing is left behind.
    /// </summary>
    /// <exception cref="IOException">The folder holds something already, or cannot be written.</exception>
    public static void Create(string path, IEnumerable<CertificateHolder> holders, TimeSpan validity) =>
        PairFiles.CreateFolder(path, folder =>
        {
            foreach ((string pair, string name) in new[] { (Ca, "Loom CA"), (PeerCa, "Loom CA of members") })
            {
                using Issuer issuer = Issuer.New(name, validity + AuthorityMargin);
                PairFiles.Write(issuer.Pair, Certificate(folder, pair), Key(folder, pair));
            }

            using AuthorityFolder authority = new(folder);
            foreach ((int place, CertificateHolder holder) in holders.Index())
            {
                authority.Add(holder, Staggered(validity, place, isClient: holder.Hosts.Count == 0));
            }
        });

    /// <summary>
    /// Creates the folder of one more member or client, with its keys and certificates. If that fails, nothing is left
    /// behind.
    /// </summary>
    /// <exception cref="IOException">The holder's folder exists already, or cannot be written.</exception>
    public void Add(CertificateHolder holder, TimeSpan validity) =>
        PairFiles.CreateFolder(Path.Combine(path, holder.Name), folder =>
        {
            foreach (string pair in holder.Hosts.Count > 0 ? (string[])[ServerPair, PeerPair] : [ClientPair])
            {
                IssuedPair issued = IssuerOf(pair).Issue(holder.Name, HostsOf(pair, holder), UseOf(pair), validity);
                PairFiles.Write(issued, Certificate(folder, pair), Key(folder, pair));
                CopyAuthority(pair, folder);
            }
        });

    /// <summary>
    /// Issues new certificates for the holders' existing keys. The private keys need not be in this folder. A member
    /// that is given without hosts keeps its old hosts. All certificates are signed before the first is written.
    /// </summary>
    public void Renew(IEnumerable<CertificateHolder> holders, TimeSpan validity)
    {
        List<(string Folder, string Pair, string Text)> renewed = [];
        foreach ((int place, CertificateHolder holder) in holders.Index())
        {
            string folder = Path.Combine(path, holder.Name);
            foreach (string pair in PairsOf(holder.Name))
            {
                using X509Certificate2 old = X509CertificateLoader.LoadCertificateFromFile(Certificate(folder, pair));
                IEnumerable<string> hosts = holder.Hosts.Count > 0 ? HostsOf(pair, holder) : Issuer.HostsOf(old);
                TimeSpan own = holders.Skip(1).Any() ? Staggered(validity, place, pair == ClientPair) : validity;
                renewed.Add((folder, pair, IssuerOf(pair).Renew(holder.Name, old.PublicKey, hosts, UseOf(pair), own)));
            }
        }

        foreach ((string folder, string pair, string text) in renewed)
        {
            CopyAuthority(pair, folder);
            PairFiles.Replace(Certificate(folder, pair), text);
        }
    }

    /// <summary>
    /// Extends each CA that would expire before a certificate with this validity that it signs now. The CA's name and
    /// key stay, so its old and its new certificate vouch for the same members and clients.
    /// </summary>
    /// <returns>Whether one was extended.</returns>
    public bool Extend(TimeSpan validity)
    {
        bool any = false;
        foreach (string name in (string[])[Ca, PeerCa])
        {
            using Issuer issuer = Open(name);
            if (issuer.Expires < DateTimeOffset.UtcNow + validity)
            {
                // During a rotation the file holds further CAs, which must stay.
                string file = Certificate(path, name);
                X509Certificate2Collection all = [];
                all.ImportFromPemFile(file);
                IEnumerable<string> others = all.Skip(1).Select(other => other.ExportCertificatePem() + "\n");
                PairFiles.Replace(file, issuer.Extend(validity + AuthorityMargin) + string.Concat(others));
                any = true;
            }
        }

        return any;
    }

    /// <summary>
    /// Creates new keys and certificates for all holders, which keep their hosts. All are signed before the first is
    /// written.
    /// </summary>
    public void Reissue(TimeSpan validity)
    {
        List<(string Folder, string Pair, IssuedPair Issued)> all = [];
        foreach ((int place, string name) in Names.Index())
        {
            string folder = Path.Combine(path, name);
            foreach (string pair in PairsOf(name))
            {
                using X509Certificate2 old = X509CertificateLoader.LoadCertificateFromFile(Certificate(folder, pair));
                all.Add(
                    (
                        folder,
                        pair,
                        IssuerOf(pair)
                            .Issue(
                                name,
                                Issuer.HostsOf(old),
                                UseOf(pair),
                                Staggered(validity, place, pair == ClientPair)
                            )
                    )
                );
            }
        }

        all.ForEach(one => PairFiles.Replace(one.Issued, Certificate(one.Folder, one.Pair), Key(one.Folder, one.Pair)));
    }

    /// <summary>Copies the current CA files into the folder of each holder.</summary>
    public void CopyAuthorities()
    {
        foreach (string name in Names)
        {
            PairsOf(name).ToList().ForEach(pair => CopyAuthority(pair, Path.Combine(path, name)));
        }
    }

    /// <summary>Returns the kinds of certificate that the holder has: some of "server", "peer" and "client".</summary>
    public IEnumerable<string> PairsOf(string name) =>
        ((string[])[ServerPair, PeerPair, ClientPair]).Where(pair =>
            File.Exists(Certificate(Path.Combine(path, name), pair))
        );

    public void Dispose()
    {
        foreach (Issuer issuer in issuers.Values)
        {
            issuer.Dispose();
        }
    }

    // Only the server certificate gets the loopback names. A member proves with its peer certificate which host it is,
    // so that certificate must name no host that every machine has.
    private static IEnumerable<string> HostsOf(string pair, CertificateHolder holder) =>
        pair == ServerPair ? [.. holder.Hosts, .. Loopback] : holder.Hosts;

    private static CertificateUse UseOf(string pair) =>
        pair switch
        {
            ServerPair => CertificateUse.Server,
            ClientPair => CertificateUse.Client,
            _ => CertificateUse.Server | CertificateUse.Client,
        };

    private static string AuthorityOf(string pair) => pair == PeerPair ? PeerCa : Ca;

    private void CopyAuthority(string pair, string folder) =>
        PairFiles.Replace(
            Certificate(folder, AuthorityOf(pair)),
            File.ReadAllText(Certificate(path, AuthorityOf(pair)))
        );

    private Issuer IssuerOf(string pair)
    {
        string name = AuthorityOf(pair);
        return issuers.TryGetValue(name, out Issuer? open) ? open : issuers[name] = Open(name);
    }

    private Issuer Open(string name) =>
        Issuer.Open(new IssuedPair(File.ReadAllText(Certificate(path, name)), File.ReadAllText(Key(path, name))));

    /// <summary>
    /// Returns the validity, lengthened a little so that certificates that are issued together do not expire together.
    /// Otherwise a forgotten renewal would stop all members in the same second.
    /// </summary>
    /// <remarks>
    /// Each further member gets one percent more time. Clients get the most, so that <c>loom doctor</c> can still
    /// connect.
    /// </remarks>
    private static TimeSpan Staggered(TimeSpan validity, int place, bool isClient) =>
        validity + (validity / 100 * (isClient ? 10 : place % 10));
}
