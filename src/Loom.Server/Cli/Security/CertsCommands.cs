using System.CommandLine;
using System.Security.Cryptography;
using Loom.Platform;
using Loom.Server.Certificates;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Security;

/// <summary>
/// Defines <c>loom certs</c>, which creates, renews and rotates certificates. None of its commands calls a member.
/// </summary>
internal sealed class CertsCommands(CommandLineOptions common)
{
    private const string MemberHelp = "NAME=HOST,HOST: each name and address at which the member is called";

    private readonly Option<string> directory = new("--dir")
    {
        DefaultValueFactory = _ => "loom-certs",
        HelpName = "directory",
        Description = "the folder of the CA",
        Recursive = true,
    };

    private readonly DurationOption time = new("--ttl", "how long new certificates are valid", "365d")
    {
        Least = TimeSpan.FromHours(1),
        Most = TimeSpan.FromDays(36_500),
    };

    public static Command Create(CommandLineOptions common)
    {
        CertsCommands certs = new(common);
        return new("certs", "Make a CA and the certificates of members and clients, and renew them")
        {
            certs.directory,
            certs.Init(),
            certs.Add("add-member", "Make the folder of another member", MemberHelp, CertificateHolder.ParseMember),
            certs.Add(
                "add-client",
                "Make the folder of a client",
                "the name of its user",
                CertificateHolder.ParseClient
            ),
            certs.Renew(),
            certs.Rotate(),
            certs.List(),
        };
    }

    private Command Init()
    {
        Command command = new("init", "Make a CA, a folder for each member, and one for the client root");
        Argument<string[]> members = command.Argument<string[]>("member", MemberHelp, ArgumentArity.OneOrMore);
        command.Add(time);
        return WithFolder(command, mustExist: false, (parsed, session, path) =>
        {
            CertificateHolder[] holders =
            [
                .. parsed.GetValue(members)!.Select(CertificateHolder.ParseMember),
                new(AuthCalls.Root, []),
            ];
            if (holders.CountBy(holder => holder.Name).FirstOrDefault(same => same.Value > 1).Key is { } twice)
            {
                throw CommandException.Usage($"{twice} would get two folders", "name each member once, and none root");
            }

            AuthorityFolder.Create(path, holders, time.Read(parsed));
            CertificateTable.Write(session.Data, path);
            session.Note("note: copy each member's folder to its machine, and run there: loom serve --certs FOLDER");
            session.Note($"note: keep {path} safe, and away from the servers: it has the keys of the CA");
        });
    }

    private Command Add(string verb, string help, string nameHelp, Func<string, CertificateHolder> parse)
    {
        Argument<string> name = new("name") { Description = nameHelp };
        return WithFolder(new(verb, help) { name, time }, mustExist: true, (parsed, session, path) =>
        {
            CertificateHolder holder = parse(parsed.GetValue(name)!);
            TimeSpan validity = time.Read(parsed);
            using AuthorityFolder authority = new(path);
            if (authority.Names.Contains(holder.Name))
            {
                throw CommandException.Failure(
                    $"{holder.Name} has a certificate already, and nothing was changed",
                    $"to renew it, run: loom certs renew {ShellWord.Of(holder.Name)}"
                );
            }

            Extend(session, authority, validity);
            authority.Add(holder, validity);
            CertificateTable.Write(session.Data, path, [holder.Name]);
        });
    }

    private Command Renew()
    {
        Argument<string[]> names = new("name")
        {
            Description = "members and clients; NAME=HOST,HOST gives a member other hosts [all]",
        };
        Command command = new("renew", "Replace certificates by new ones for the same keys") { names, time };
        return WithFolder(command, mustExist: true, (parsed, session, path) =>
        {
            TimeSpan validity = time.Read(parsed);
            using AuthorityFolder authority = new(path);
            CertificateHolder[] holders = parsed.GetValue(names) is { Length: > 0 } given
                ? [.. given.Select(text => Known(authority, text))]
                : [.. authority.Names.Select(name => new CertificateHolder(name, []))];
            Extend(session, authority, validity);
            authority.Renew(holders, validity);
            CertificateTable.Write(session.Data, path, [.. holders.Select(holder => holder.Name)]);
            session.Note("note: copy the new .crt files to their machines; a running member needs no restart");
            session.Note("note: the keys stay. If one has leaked, run: loom certs rotate trust");
        });
    }

    private Command Rotate() =>
        new("rotate", "Replace the CAs and all keys in three steps, for example after a key has leaked")
        {
            WithFolder(
                new("trust", "Step 1: make new CAs, and trust them beside the old ones") { time },
                mustExist: true,
                (parsed, session, path) =>
                {
                    new AuthorityRotation(path).Trust(time.Read(parsed));
                    NoteNextStep(session, "loom certs rotate issue");
                }
            ),
            WithFolder(
                new("issue", "Step 2: give every member and client new keys, signed by the new CAs") { time },
                mustExist: true,
                (parsed, session, path) =>
                {
                    AuthorityRotation rotation = new(path);
                    RequireStep(rotation.IsTrusted, "no new CA is trusted", "loom certs rotate trust");
                    rotation.Issue(time.Read(parsed));
                    CertificateTable.Write(session.Data, path);
                    NoteNextStep(session, "loom certs rotate revoke");
                }
            ),
            WithFolder(
                new("revoke", "Step 3: stop trusting the old CAs, and all that they have signed"),
                mustExist: true,
                (_, session, path) =>
                {
                    AuthorityRotation rotation = new(path);
                    RequireStep(
                        !rotation.IsPending,
                        "the members and clients still need the old CA",
                        "loom certs rotate issue"
                    );
                    session.Note(
                        rotation.Revoke()
                            ? "note: copy every folder to its machine. Until then, that machine accepts the old keys"
                            : "note: the folders trust no old CA. To replace the present one, run: loom certs rotate trust"
                    );
                }
            ),
        };

    private static void NoteNextStep(CommandSession session, string step) =>
        session.Note($"note: copy every folder to its machine. When all members and clients use it, run: {step}");

    private static void RequireStep(bool isDone, string problem, string step)
    {
        if (!isDone)
        {
            throw CommandException.Failure($"{problem}, and nothing was changed", $"first run: {step}");
        }
    }

    private Command List() =>
        WithFolder(new("list", "List the certificates, and when each expires"), mustExist: true, (_, session, path) =>
            CertificateTable.Write(session.Data, path)
        );

    private static CertificateHolder Known(AuthorityFolder authority, string text)
    {
        CertificateHolder holder = CertificateHolder.Parse(text);
        string[] pairs = [.. authority.PairsOf(holder.Name)];
        return pairs switch
        {
            [] => throw new CommandException(
                ExitCode.NotFound,
                $"{holder.Name} has no certificate, and nothing was changed",
                "see the names with: loom certs list"
            ),
            [CertificateFiles.ClientPair] => CertificateHolder.ParseClient(text),
            _ => holder,
        };
    }

    private static void Extend(CommandSession session, AuthorityFolder authority, TimeSpan validity)
    {
        if (authority.Extend(validity))
        {
            session.Note(
                "note: the CA was extended. Before its old end, every member and client needs the new one: loom certs renew"
            );
        }
    }

    private Command WithFolder(Command command, bool mustExist, Action<ParseResult, CommandSession, string> action) =>
        common.SetLocalAction(command, (parsed, session) => LocalFiles.RunAsync(() =>
            {
                string path = parsed.GetValue(directory)!;
                Check(path, mustExist);
                try
                {
                    action(parsed, session, path);
                    return ExitCode.Ok;
                }
                catch (CryptographicException exception)
                {
                    throw CommandException.Failure(
                        $"a certificate or key in {path} cannot be used: {exception.Message}",
                        "take the files from your backup of that folder; loom certs list shows what was renewed"
                    );
                }
            }));

    private static void Check(string path, bool mustExist)
    {
        if (path.Length == 0)
        {
            throw CommandException.Usage("--dir is empty", "name the folder of the CA");
        }

        if (mustExist && !File.Exists(CertificateFiles.Key(path, CertificateFiles.Ca)))
        {
            throw CommandException.Failure(
                $"{path} holds no key of a CA",
                File.Exists(CertificateFiles.Certificate(path, CertificateFiles.Ca))
                    ? "put ca.key and peer-ca.key back, or name the CA's folder with --dir"
                    : "name the CA's folder with --dir, or make one: loom certs init NAME=HOST"
            );
        }

        if (!mustExist && PairFiles.IsTaken(path))
        {
            throw CommandException.Failure(
                $"{path} exists already, and nothing in it is replaced",
                "choose another folder with --dir, or add to its CA: loom certs add-member NAME=HOST"
            );
        }
    }
}
